package upstream

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/manifests/goldentest"
)

var update = flag.Bool("update", false, "write the flags that the programs have")

// These tests compare the data of this package with the programs that the lab has built.

// built returns the paths of a program: that of the default version and, in the soak, that of the other minor version.
func built(t *testing.T, name string) []string {
	t.Helper()
	paths := []string{binary(t, name)}
	if tiertest.IsSoak() {
		paths = append(paths, tiertest.Component(t, "minor-"+setOf(name), name))
	}
	return paths
}

func binary(t *testing.T, name string) string {
	t.Helper()
	return tiertest.Component(t, setOf(name), name)
}

// setOf returns the lab's default set that has a program.
func setOf(name string) string {
	if name == "etcd" {
		return "etcd"
	}
	return "kubernetes"
}

// run returns the output of a program, which must end by itself.
func run(t *testing.T, argv ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = t.TempDir()
	out, err := cmd.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && (ctx.Err() != nil || !errors.As(err, &exit)) {
		t.Fatalf("%s: %v\n%s", argv[0], err, out)
	}
	return string(out)
}

// ends has arguments with which each program prints its flags and then exits with an error.
func ends(dir string) map[string][]string {
	return map[string][]string{
		"kube-apiserver":          {"--cert-dir=" + dir}, // without etcd
		"kube-controller-manager": {"--kubeconfig=" + dir + "/none"},
		"kube-scheduler":          {"--config=" + dir + "/none"},
		"kube-proxy":              {"--write-config-to=" + dir + "/out"},
		"kubelet":                 {"--root-dir=" + dir, "--cert-dir=" + dir, "--kubeconfig=" + dir + "/none", "--bootstrap-kubeconfig=" + dir + "/absent"},
	}
}

var (
	printed = regexp.MustCompile(`FLAG: --([^=]+)=`)
	helped  = regexp.MustCompile(`(?m)^  --([a-z0-9-]+)`)
	release = regexp.MustCompile(`(?:Kubernetes v|etcd Version: )(\S+)`)
)

func TestFlags(t *testing.T) {
	for name, argv := range ends(t.TempDir()) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, bin := range built(t, name) {
				compare(t, name, bin, 40, matches(printed, run(t, append([]string{bin, "--v=1"}, argv...)...)))
			}
		})
	}
	// etcd lists its flags only in --help, and some nowhere. Those were read from its source
	// (etcdmain/config.go). All stay as long as etcd accepts them.
	t.Run("etcd", func(t *testing.T) {
		t.Parallel()
		for _, bin := range built(t, "etcd") {
			help := run(t, bin, "--help")
			all := slices.Concat(matches(helped, help), Find("etcd", "3.6.0").Flags, []string{"no-such-flag"})
			slices.Sort(all)
			all = slices.DeleteFunc(slices.Compact(all), func(f string) bool {
				return strings.Contains(run(t, bin, "--"+f+"=", "--version"), "not defined: -"+f)
			})
			compare(t, "etcd", bin, 40, all)
			compare(t, EtcdGates, bin, 5, matches(regexp.MustCompile(`(\w+)=true\|false`), help))
		}
	})
}

// Only a running API server lists all feature gates and API versions: --help leaves out the gates that are stable.
func TestListsOfTheAPIServer(t *testing.T) {
	tiertest.Real(t)
	t.Parallel()
	for _, bin := range built(t, "kube-apiserver") {
		plugins := regexp.MustCompile(`--enable-admission-plugins .*list of admission plugins: ([^.]*)\.`).FindStringSubmatch(run(t, bin, "--help"))
		if plugins == nil {
			t.Fatal("--help lists no admission plugins")
		}
		compare(t, Plugins, bin, 20, strings.Split(plugins[1], ", "))
		get := serve(t, bin)
		compare(t, Gates, bin, 100, matches(regexp.MustCompile(`kubernetes_feature_enabled\{name="(\w+)"`), get("/metrics")))
		compare(t, APIs, bin, 20, matches(regexp.MustCompile(`"groupVersion": ?"([^"]+)"`), get("/apis")))
	}
}

// serve starts an API server with all its APIs, and an etcd for it. It returns a function that reads a path.
func serve(t *testing.T, apiServer string) (get func(path string) string) {
	t.Helper()
	dir := t.TempDir()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, _ := x509.MarshalECPrivateKey(key)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err = errors.Join(err,
		os.WriteFile(dir+"/sa.key", pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600),
		os.WriteFile(dir+"/tokens", []byte("test,test,1\n"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	free.Close()
	for _, argv := range [][]string{
		{binary(t, "etcd"), "--listen-client-urls=unix://etcd:1", "--advertise-client-urls=unix://etcd:1", "--listen-peer-urls=unix://peer:1", "--unsafe-no-fsync"},
		{
			apiServer, "--etcd-servers=unix://" + dir + "/etcd:1", "--bind-address=127.0.0.1", "--secure-port=" + strings.TrimPrefix(address, "127.0.0.1:"),
			"--advertise-address=192.0.2.1", "--cert-dir=.", "--token-auth-file=tokens", "--service-cluster-ip-range=10.0.0.0/24",
			"--service-account-issuer=test", "--service-account-key-file=sa.key", "--service-account-signing-key-file=sa.key",
			"--runtime-config=api/all=true", "--feature-gates=AllAlpha=true,AllBeta=true",
		},
	} {
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Dir = dir
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	}
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} //nolint:gosec // it was just started
	get = func(path string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+address+path, nil)
		request.Header.Set("Authorization", "Bearer test")
		answer, err := client.Do(request)
		if err != nil {
			return err.Error()
		}
		defer answer.Body.Close()
		body, _ := io.ReadAll(answer.Body)
		return string(body)
	}
	for end := time.Now().Add(3 * time.Minute); get("/readyz") != "ok"; time.Sleep(200 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s is not ready: %s", apiServer, get("/readyz"))
		}
	}
	return get
}

func matches(pattern *regexp.Regexp, text string) []string {
	var all []string
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// compare compares the file of a list with the names that a program has told, which are at least so many.
func compare(t *testing.T, list, bin string, least int, told []string) {
	t.Helper()
	version := release.FindStringSubmatch(run(t, bin, "--version"))
	if version == nil || len(told) < least {
		t.Fatalf("%s tells no version, or as %s only %v", bin, list, told)
	}
	slices.Sort(told)
	got := version[1] + "\n" + strings.Join(slices.Compact(told), "\n") + "\n"
	goldentest.Check(t, *update, filepath.Join("names", list+"-"+version[1][:strings.LastIndexByte(version[1], '.')]), got)
}

func TestCovers(t *testing.T) {
	p := Program{Version: "1.37.2"}
	for version, want := range map[string]bool{"1.37.2": true, "1.37.0": true, "1.37.3": false, "1.36.9": false, "1.38.0": false, "2.37.2": false} {
		if p.Covers(version) != want {
			t.Errorf("%s: %v", version, !want)
		}
	}
}

// The programs treat a setting as Check does: they ignore unknown settings, and do not start with a
// value of the wrong type.
func TestCheck(t *testing.T) {
	for _, test := range []struct {
		program, setting string
		value            any
		text             string
		unknown, wrong   string
	}{
		{program: "kubelet", setting: "maxPods", value: 50, text: "maxPods: 50"},
		{program: "kubelet", setting: "kubeReserved", value: map[string]any{"cpu": "1"}, text: `kubeReserved: {cpu: "1"}`},
		{program: "kubelet", setting: "cpuManagerPolcy", value: "static", text: "cpuManagerPolcy: static", unknown: "cpuManagerPolcy"},
		{program: "kubelet", setting: "MaxPods", value: 50, text: "MaxPods: 50", unknown: "MaxPods"},
		{program: "kubelet", setting: "authentication", value: map[string]any{"anonymos": map[string]any{"enabled": true}}, text: "authentication: {anonymos: {enabled: true}}", unknown: "authentication.anonymos"},
		{program: "kubelet", setting: "maxPods", value: "50", text: `maxPods: "50"`, wrong: "cannot unmarshal string into Go struct field KubeletConfiguration.maxPods of type int32"},
		{program: "kubelet", setting: "syncFrequency", value: "1 minute", text: "syncFrequency: 1 minute", wrong: "unknown unit"},
		{program: "kube-proxy", setting: "conntrack", value: map[string]any{"maxPerCore": 0}, text: "conntrack: {maxPerCore: 0}"},
		{program: "kube-proxy", setting: "mod", value: "nftables", text: "mod: nftables", unknown: "mod"},
		{program: "kube-proxy", setting: "conntrack", value: map[string]any{"maxPerCore": "0"}, text: `conntrack: {maxPerCore: "0"}`, wrong: "cannot unmarshal string into Go struct field KubeProxyConntrackConfiguration.conntrack.maxPerCore of type int32"},
	} {
		t.Run(test.program+" "+test.text, func(t *testing.T) {
			p := Find(test.program, "1.37.2")
			unknown, err := p.Check(test.setting, test.value)
			if (err != nil) != (test.wrong != "") || err != nil && !strings.Contains(err.Error(), test.wrong) {
				t.Errorf("error %v, want %q", err, test.wrong)
			}
			if (len(unknown) == 1) != (test.unknown != "") || len(unknown) == 1 && (unknown[0].Path != test.unknown || len(unknown[0].Siblings) < 3) {
				t.Errorf("unknown %v, want %q", unknown, test.unknown)
			}
			says := reads(t, test.program, test.text)
			if passesOver := strings.Contains(says, `unknown field \"`+test.unknown+`\"`); passesOver != (test.unknown != "") {
				t.Errorf("it ignores %q: %v\n%s", test.unknown, passesOver, says)
			}
			if refuses := strings.Contains(says, "failed to decode") || strings.Contains(says, "failed complete"); refuses != (test.wrong != "") || !strings.Contains(says, test.wrong) {
				t.Errorf("it refuses the file: %v\n%s", refuses, says)
			}
		})
	}
}

// reads returns the output of a program that reads a configuration file with this line.
func reads(t *testing.T, program, line string) string {
	t.Helper()
	bin, dir := binary(t, program), t.TempDir()
	header := map[string]string{
		"kubelet":    "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n",
		"kube-proxy": "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n",
	}[program]
	file := filepath.Join(dir, "config.yaml")
	if err := os.WriteFile(file, []byte(header+line+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	says := run(t, append([]string{bin, "--config=" + file}, ends(dir)[program]...)...)
	if strings.Contains(says, "fsnotify watcher init: too many open files") {
		t.Fatal("this machine has no inotify instance left, which kube-proxy needs to read a file")
	}
	return says
}

// This is the only policy that the kubelet checks before it needs a cluster.
func TestValues(t *testing.T) {
	p := Find("kubelet", "1.37.2")
	says := reads(t, "kubelet", "failCgroupV1: false\ntopologyManagerPolicy: restrictd")
	var quoted []string
	for _, w := range p.Values["topologyManagerPolicy"] {
		quoted = append(quoted, `\"`+w+`\"`)
	}
	if want := `\"restrictd\" must be one of: [` + strings.Join(quoted, " ") + "]"; !strings.Contains(says, want) {
		t.Errorf("no %s in %s", want, says)
	}
}

// The configuration types are of the same version as the flags.
func TestTypesMatchVersion(t *testing.T) {
	mod, err := os.ReadFile("../../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"kubelet", "kube-proxy"} {
		p := Find(name, "1.37.2")
		if want := "k8s.io/" + name + " v0" + strings.TrimPrefix(p.Version, "1"); !bytes.Contains(mod, []byte(want+"\n")) {
			t.Errorf("go.mod does not require %s", want)
		}
	}
}
