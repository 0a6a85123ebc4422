package labtest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// The upgrade of TestThreeMastersTwoNodes, but to releases that are compiled from their own source.
func TestUpgradeToNextPatchRelease(t *testing.T) {
	suite.Need(t)
	compiled := compiledSets(t, "next-etcd", "next-kubernetes")
	c := begin(t, threeLab, shape{Masters: 3, Nodes: 2, Routers: 2})
	c.bootstrap(t)
	c.works(t)
	c.upgrades(t, compiled)
}

// compiledSets builds optional sets of components, and returns their files by their paths on a mirror.
func compiledSets(t testing.TB, sets ...string) map[string]string {
	t.Helper()
	threeLab.Must(t, append([]string{"components", "build"}, sets...)...)
	compiled := map[string]string{}
	for _, a := range threeLab.Components(t, sets...).Artifacts() {
		compiled["/"+a.Path] = a.File
	}
	return compiled
}

// newer maps the versions that the lab serves to those after the upgrade.
var newer = strings.NewReplacer("1.37.2", "1.37.3", "3.6.16", "3.6.17")

// releases is a mirror that has the newer versions besides those of the lab.
type releases struct {
	net string // of the lab
	// compiled holds the files of the newer releases by URL path. If it is nil, the lab's own
	// releases are served with another version string.
	compiled map[string]string

	mu     sync.Mutex
	files  map[string][]byte
	broken bool // the newer kubelet does not start
}

// serveNewer makes a mirror of newer releases that the lab's machines can reach, and has the inventory use it.
func (c *cluster) serveNewer(t testing.TB, s *shape, compiled map[string]string) *releases {
	t.Helper()
	r := &releases{net: c.Net, compiled: compiled, files: map[string][]byte{}}
	mirror := httptest.NewUnstartedServer(r)
	l, err := net.Listen("tcp", c.Net+".253:0") // this machine, as the lab's see it
	if err != nil {
		t.Fatal(err)
	}
	mirror.Listener.Close()
	mirror.Listener = l
	mirror.Start()
	t.Cleanup(mirror.Close)
	s.Mirror, s.Lock = mirror.URL, filepath.Join(labkit.WorkDir(), "newer.lock.json")
	return r
}

func (r *releases) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	content, err := r.file(req.URL.Path)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	_, _ = w.Write(content)
}

// file returns the content of a release file.
func (r *releases) file(name string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.broken && path.Base(name) == "kubelet" && strings.Contains(name, "1.37.3") {
		return []byte("#!/bin/sh\n[ \"$1\" = --version ] || { echo 'this kubelet does not start' >&2; exit 1; }\necho Kubernetes v1.37.3\n"), nil
	}
	if content, ok := r.files[name]; ok {
		return content, nil
	}
	older := strings.NewReplacer("1.37.3", "1.37.2", "3.6.17", "3.6.16").Replace(name)
	if file, ok := r.compiled[name]; ok {
		return os.ReadFile(file)
	}
	if older != name && r.compiled != nil {
		return nil, errors.New("not in the compiled sets")
	}
	resp, err := http.Get("http://" + r.net + ".252" + older)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	if err == nil && older != name {
		content, err = renamed(name, content)
	}
	if err == nil {
		r.files[name] = content
	}
	return content, err
}

// renamed has a program tell the newer version.
func renamed(name string, content []byte) ([]byte, error) {
	change := func(b []byte) []byte {
		for _, pair := range [][2]string{{"1.37.2", "1.37.3"}, {"3.6.16", "3.6.17"}} {
			b = bytes.ReplaceAll(b, []byte(pair[0]), []byte(pair[1]))
		}
		return b
	}
	if strings.HasSuffix(name, ".sha256") || strings.HasSuffix(name, "SHA256SUMS") {
		return nil, errors.New("not published")
	}
	if !strings.HasSuffix(name, ".tar.gz") {
		return change(content), nil
	}
	unzipped, err := gzip.NewReader(bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	in, to := tar.NewReader(unzipped), tar.NewWriter(zipped)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			err := errors.Join(to.Close(), zipped.Close())
			return out.Bytes(), err
		}
		if err != nil {
			return nil, err
		}
		file, err := io.ReadAll(in)
		if err != nil {
			return nil, err
		}
		h.Name = newer.Replace(h.Name)
		if err := to.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := to.Write(change(file)); err != nil {
			return nil, err
		}
	}
}

// kubeletOutage prints the seconds from the first start of the broken kubelet to the last start of the unit, if a host
// has tried that kubelet.
const kubeletOutage = `tried=$(journalctl -u kubelet -o short-unix | grep -m 1 'this kubelet does not start' | cut -d . -f 1)
[ -z "$tried" ] || echo $(($(date +%s -d "$(systemctl show kubelet -P ExecMainStartTimestamp)") - tried))`

// upgrades: a patch release of Kubernetes and etcd comes under load. A kubelet that does not start is switched
// back before any other host is touched; then the same command, with a release that does, ends the upgrade.
// Clients behind the routers are answered all the time, no write is lost, and no pod restarts.
func (c *cluster) upgrades(t *testing.T, compiled map[string]string) {
	c.deploy(t, 4, 2)
	pods := func() string {
		return c.kubectl(t, "get", "pods", "-A", "--sort-by=.metadata.uid", "-o",
			`jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name} {.metadata.uid} {.status.containerStatuses[*].restartCount}{"\n"}{end}`)
	}
	kubelets := func() string {
		return strings.TrimSpace(c.kubectl(t, "get", "nodes", "-o", `jsonpath={range .items[*]}{.status.nodeInfo.kubeletVersion} {end}`))
	}
	s := c.shape
	mirror := c.serveNewer(t, &s, compiled)
	s.Kubernetes, s.Etcd = "1.37.3", "3.6.17"
	c.set(t, s)
	mirror.broken = true
	c.lock(t)
	if r := c.drover(t, "check"); r.Code != 0 || !strings.Contains(r.Stdout, "an upgrade waits: kubernetes 1.37.2 -> 1.37.3, etcd 3.6.16 -> 3.6.17") {
		t.Errorf("before: %s", r)
	}
	end := c.load(t)
	before := pods()

	r := c.drover(t, "upgrade", "--auto-approve")
	t.Logf("with a kubelet that does not start:\n%s", r)
	if r.Code != 1 || !strings.Contains(r.Stderr+r.Stdout, "it runs kubelet 1.37.2 again, as before") {
		t.Errorf("a kubelet that does not start: %s", r)
	}
	if got := kubelets(); got != strings.TrimSpace(strings.Repeat("v1.37.2 ", 5)) {
		t.Errorf("after it the kubelets are %s", got)
	}
	var outages []string
	for _, h := range c.hosts() {
		outages = append(outages, strings.Fields(c.ssh(t, h, kubeletOutage))...)
	}
	t.Logf("seconds until the former kubelet ran again: %s", outages)
	if seconds, err := strconv.Atoi(strings.Join(outages, " ")); err != nil || seconds > 60 {
		t.Errorf("want one host that tried the new kubelet and was back within a minute; the seconds are %q", outages)
	}

	mirror.mu.Lock()
	mirror.broken = false
	mirror.mu.Unlock()
	c.lock(t, "--replace")
	r = c.drover(t, "upgrade", "--auto-approve")
	t.Logf("upgraded in %s", r.Took)
	if r.Code != 0 {
		t.Errorf("%s", r)
	}
	end(t)
	if got := kubelets(); got != strings.TrimSpace(strings.Repeat("v1.37.3 ", 5)) {
		t.Errorf("the kubelets are %s", got)
	}
	if after := pods(); after != before {
		t.Errorf("pods were\n%s\nand are\n%s", before, after)
	}
	for _, m := range c.masters() {
		if got := c.ssh(t, m, "/opt/drover/etcd/current/etcd --version | head -n 1"); got != "etcd Version: 3.6.17" {
			t.Errorf("%s: %s", m, got)
		}
	}
	c.inSync(t)
}

// lock writes the digests of the inventory's releases.
func (c *cluster) lock(t testing.TB, flags ...string) {
	t.Helper()
	if r := c.drover(t, append([]string{"artifacts", "lock"}, flags...)...); r.Code != 0 {
		t.Fatal(fmt.Sprint(r))
	}
}
