package upstream

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/manifests/goldentest"
)

var update = flag.Bool("update", false, "write the flags that the programs have")

// These tests compare the data of this package with the programs that the lab has built. They are
// skipped without them.

func binary(t *testing.T, name string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Skip(err)
	}
	for _, place := range []string{"etcd-*/bin", "kubernetes-*/files/dl.k8s.io/release/v*/bin/linux/*"} {
		found, _ := filepath.Glob(filepath.Join(cache, "drover-lab/components", place, name))
		if len(found) > 0 {
			return found[len(found)-1]
		}
	}
	t.Skipf("the lab has built no %s", name)
	return ""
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
	dir := t.TempDir()
	for name, argv := range ends(dir) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bin := binary(t, name)
			compare(t, name, bin, names(printed, run(t, append([]string{bin, "--v=1"}, argv...)...)))
		})
	}
	// etcd lists its flags only in --help, and some nowhere. Those were read from its source
	// (etcdmain/config.go). They stay as long as etcd accepts them.
	t.Run("etcd", func(t *testing.T) {
		t.Parallel()
		bin := binary(t, "etcd")
		all := names(helped, run(t, bin, "--help"))
		etcd := Find("etcd")
		for _, f := range append(etcd.Flags, "no-such-flag") {
			if !slices.Contains(all, f) && !strings.Contains(run(t, bin, "--"+f+"=1", "--version"), "not defined: -"+f) {
				all = append(all, f)
			}
		}
		compare(t, "etcd", bin, all)
	})
}

func names(pattern *regexp.Regexp, text string) []string {
	var all []string
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

// compare compares the file of a program with the program's own output.
func compare(t *testing.T, name, bin string, flags []string) {
	t.Helper()
	version := release.FindStringSubmatch(run(t, bin, "--version"))
	if version == nil || len(flags) < 50 {
		t.Fatalf("%s tells no version or only the flags %v", name, flags)
	}
	slices.Sort(flags)
	got := version[1] + "\n" + strings.Join(slices.Compact(flags), "\n") + "\n"
	goldentest.Check(t, *update, filepath.Join("flags", name), got)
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
			p := Find(test.program)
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
		t.Skip("this machine has no inotify instance left, which kube-proxy needs to read a file")
	}
	return says
}

// This is the only policy that the kubelet checks before it needs a cluster.
func TestValues(t *testing.T) {
	p := Find("kubelet")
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
		p := Find(name)
		if want := "k8s.io/" + name + " v0" + strings.TrimPrefix(p.Version, "1"); !bytes.Contains(mod, []byte(want+"\n")) {
			t.Errorf("go.mod does not require %s", want)
		}
	}
}
