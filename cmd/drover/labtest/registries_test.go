package labtest

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// A cluster gets all from a company's mirror and registry, with a login, a private CA and the path of a project.
func TestCompanyRegistry(t *testing.T) {
	c := begin(t, companyLab, shape{Masters: 1, Nodes: 1})
	co := newCompany(t, c)
	pusher := co.setPassword(t, "pusher", "only-for-pushing")
	co.setPassword(t, "team", "only-for-the-team")
	co.setPassword(t, "releases", "only-for-releases")
	co.registries(t, c)
	for _, login := range []struct{ name, port string }{{"basic", basicPort}, {"tokens", tokenPort}} {
		t.Run(login.name, func(t *testing.T) {
			registry := co.address + ":" + login.port
			use := func(password, ca string) {
				s := c.shape
				s.Artifacts = fmt.Sprintf("mirror = \"https://%s:%s/releases\"\nmirror_user = \"releases\"\nmirror_password = file(%q)\nmirror_ca = file(%q)\nlock = %q\nregistry = \"%s/hub\"",
					co.address, basicPort, co.file("releases.secret"), co.ca, co.file("lock.json"), registry)
				s.More = fmt.Sprintf("registry %q {\nuser = \"hosts\"\npassword = %q\n%s\n}\nregistry \"registry.k8s.io\" {\nmirror = \"https://%[1]s/k8s/cache\"\n}\n", registry, password, ca)
				c.set(t, s)
			}
			const first, second = `first "pass\word`, "second-password"
			ca := fmt.Sprintf("ca = file(%q)", co.ca)
			co.setPassword(t, "hosts", first)
			use(first, ca)
			if login.port == basicPort {
				c.tells(t, "artifacts lock", 1, "answers 404 Not Found for quay.io/calico/node", "manifest unknown", "drover artifacts copy")
			}
			c.tells(t, "artifacts copy --from http://"+c.Net+".252:5000 --user pusher --password-file "+pusher, 0, c.Components(t).Image(t, "docker.io/calico/node").Digest)
			c.tells(t, "artifacts lock", 0, c.Components(t).Image(t, "docker.io/calico/node").Digest)

			use("a-wrong-password", ca)
			c.tells(t, "artifacts lock", 1, "401 Unauthorized")
			c.refusedUntouched(t, "401 Unauthorized for .*: (authentication required|incorrect username or password)")
			use(first, "")
			c.refusedUntouched(t, "the certificate of "+registry+" is not trusted: curl: .60. SSL certificate problem")
			use(first, ca)
			co.write(t, "limit", "")
			c.refusedUntouched(t, "429 Too Many Requests for .*: you have reached your pull rate limit")
			coredns := co.file("storage/docker/registry/v2/repositories/k8s/cache/coredns")
			if err := os.Remove(co.file("limit")); err != nil || os.Rename(coredns, coredns+"-away") != nil {
				t.Fatal("the image is not where it was expected", err)
			}
			c.refusedUntouched(t, "404 Not Found for registry.k8s.io/coredns/coredns:v.*: manifest unknown")
			must(0, os.Rename(coredns+"-away", coredns))

			c.bootstrap(t)
			c.tells(t, "check", 0)
			co.teamsPull(t, c, registry, "early")

			before := c.whatRuns(t)
			use(second, ca)
			c.tells(t, "apply --auto-approve", 1, "401 Unauthorized")
			co.setPassword(t, "hosts", second)
			said := c.drover(t, "plan", "--full", "-o", "json").String() + c.apply(t).String()
			if after := c.whatRuns(t); after != before {
				t.Errorf("before the new password:\n%s\nafter it:\n%s", before, after)
			}
			co.teamsPull(t, c, registry, "late")
			co.noLoginIsShown(t, c, said, second)
			c.tells(t, "reset --with-workloads --confirm "+c.Name, 0)
			c.ssh(t, "kube-node-1", "! ls -A /etc/containerd /var/lib/kubelet /var/lib/containerd 2>/dev/null | grep -v -e : -e '^$'")
		})
	}
}

// refusedUntouched expects that apply stops with one sentence that matches cause, and has installed nothing.
func (c *cluster) refusedUntouched(t *testing.T, cause string) {
	t.Helper()
	r := c.drover(t, "apply", "--auto-approve")
	if r.Code != 1 || !regexp.MustCompile(cause).MatchString(r.Stderr) || strings.Count(r.Stderr, "  download-fails") != 1 {
		t.Fatalf("want one %q: %s", cause, r)
	}
	for _, h := range c.hosts() {
		c.ssh(t, h, "! ls /opt/drover/* && ! ls /etc/containerd/*")
	}
}

// whatRuns lists all containers with their restarts, and the processes of the kubelets and of containerd.
func (c *cluster) whatRuns(t *testing.T) string {
	all := c.kubectl(t, "get", "pods", "-A", "-o", `jsonpath={range .items[*]}{.metadata.name} {.status.containerStatuses[*].containerID}{"\n"}{end}`)
	for _, h := range c.hosts() {
		all += "\n" + c.ssh(t, h, "systemctl show -p MainPID kubelet containerd kube-proxy etcd kube-apiserver")
	}
	return all
}

// teamsPull starts pods that have no pull secret, one for a private project, and one for a registry that is mirrored.
func (co *company) teamsPull(t *testing.T, c *cluster, registry, when string) {
	t.Helper()
	pause := c.Components(t).Image(t, "registry.k8s.io/pause")
	transport, private := co.client(t).Transport, registry+"/team/"+path.Base(t.Name())+"-"+when+":1"
	if err := remote.Write(must(name.NewTag(private)), saved(t, pause.Dir), remote.WithTransport(transport),
		remote.WithAuth(&authn.Basic{Username: "pusher", Password: "only-for-pushing"})); err != nil {
		t.Fatal(err)
	}
	c.kubectl(t, "create", "secret", "docker-registry", "own-"+when, "--docker-server="+registry, "--docker-username=team", "--docker-password=only-for-the-team")
	c.kubectl(t, "create", "secret", "docker-registry", "upstream-"+when, "--docker-server=registry.k8s.io", "--docker-username=someone", "--docker-password=for-the-internet")
	for kind, image := range map[string]string{"none": pause.Name, "own": private, "upstream": pause.Name} {
		c.kubectlIn(t, fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {name: %s-%s}, spec: {imagePullSecrets: [{name: %[1]s-%[2]s}], containers: [{name: c, image: %q, imagePullPolicy: Always}]}}",
			kind, when, image), "apply", "-f", "-")
	}
	if r := c.tryKubectl(t, "", "wait", "pods", "--all", "--for=condition=Ready", "--timeout=60s", "--request-timeout=0"); r.Code != 0 {
		t.Fatal(r, c.kubectl(t, "get", "events"))
	}
}

// noLoginIsShown looks for the password in what drover has said and logged, on the second server, and in all that other
// users of the hosts can read.
func (co *company) noLoginIsShown(t *testing.T, c *cluster, said, password string) {
	t.Helper()
	secrets := []string{password, base64.StdEncoding.EncodeToString([]byte("hosts:" + password)), "only-for-releases", base64.StdEncoding.EncodeToString([]byte("releases:only-for-releases"))}
	archive := filepath.Join(t.TempDir(), "support.tar.gz")
	c.drover(t, "support", "--out", archive)
	said += labkit.Run(t, "", "tar", "-xzOf", archive).Stdout
	for _, h := range c.hosts() {
		secrets = append(secrets, c.ssh(t, h, "sha256sum /etc/containerd/certs.d/quay.io/hosts.toml | cut -c1-12"))
		said += c.ssh(t, h, "journalctl -o cat; find /etc /var/lib/drover /var/lib/kubelet /tmp -xdev -type f -perm -004 -size -100k -exec cat {} +")
	}
	for _, secret := range secrets {
		if strings.Contains(said, secret) {
			t.Errorf("%q can be read", secret)
		}
	}
	co.mu.Lock()
	defer co.mu.Unlock()
	if co.redirected < 20 || co.logins > 0 {
		t.Errorf("the second server has had %d requests, %d with a login", co.redirected, co.logins)
	}
}

// Hosts that reach only each other get all from one file.
func TestWithoutInternet(t *testing.T) {
	suite.Need(t)
	compiledSets(t, "next-kubernetes")
	c := begin(t, companyLab, shape{Masters: 1, Nodes: 1, Kubernetes: "1.37.2", KubeletConfig: `imageMinimumGCAge = "1ns"`})
	c.spares(t, 0, 1)
	dir := t.TempDir()
	bundle := func(version string) shape {
		s := c.shape
		s.Kubernetes, s.Lock, s.Bundle = version, filepath.Join(dir, "lock.json"), filepath.Join(dir, version+".bundle")
		return s
	}
	for _, version := range []string{"1.37.3", "1.37.2"} {
		c.set(t, bundle(version))
		c.Must(t, "up", c.path())
		c.tells(t, "artifacts lock", 0)
		c.tells(t, "artifacts bundle", 0, "wrote "+c.Bundle)
	}
	c.Must(t, "cut", "mirror")
	for _, h := range append(c.hosts(), newcomer) {
		c.Must(t, "cut", h, "gateway")
	}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	t.Run("a damaged bundle is refused", func(t *testing.T) {
		file := must(os.OpenFile(c.Bundle, os.O_RDWR, 0))
		defer file.Close()
		for _, at := range []int64{1 << 20, must(file.Stat()).Size() - 1<<20} { // in a release, and in an image
			flip := func() {
				b := []byte{0}
				must(file.ReadAt(b, at))
				must(file.WriteAt([]byte{^b[0]}, at))
			}
			flip()
			c.refusedUntouched(t, "the bundle .* is damaged at")
			flip()
		}
	})
	c.bootstrap(t)
	c.Nodes++
	c.set(t, c.shape)
	c.tells(t, "node add --auto-approve "+newcomer, 0)
	c.tells(t, "check", 0)

	t.Run("garbage collection spares the images", func(t *testing.T) {
		const list = "/opt/drover/containerd/current/bin/ctr -n k8s.io images ls -q | sort"
		before, stray := c.ssh(t, newcomer, list), filepath.Join(t.TempDir(), "stray.tar")
		must(0, tarball.WriteToFile(stray, must(name.NewTag("example.net/stray:1")), with(t, bare(t, "/"), packed(t, c.path()))))
		must(0, c.send(t.Context(), newcomer, stray, "sudo /opt/drover/containerd/current/bin/ctr -n k8s.io images import -"))
		// A kubelet that takes its disk for full collects at once.
		c.ssh(t, newcomer, `cd /var/lib/kubelet && cp -p config.yaml /root && sed -i 's/imagefs.available: .*/imagefs.available: 99%/' config.yaml && systemctl restart kubelet`)
		labkit.Await(t, time.Minute, "the unpinned image to go", func() error {
			_, err := c.try(t.Context(), newcomer, "! "+list+" | grep stray || { journalctl -u kubelet | grep -i -e evict -e image | tail; false; }")
			return err
		})
		c.ssh(t, newcomer, "cp -p /root/config.yaml /var/lib/kubelet && sync -f /var/lib/kubelet")
		c.Must(t, "power", "kill", newcomer)
		c.Must(t, "power", "on", newcomer)
		labkit.Await(t, 3*time.Minute, "the node to come back", func() error {
			if r := c.drover(t, "status"); r.Code != 0 {
				return errors.New(r.String())
			}
			return nil
		})
		if after := c.ssh(t, newcomer, list); after != before || !strings.Contains(after, "coredns@") {
			t.Errorf("before:\n%s\nafter:\n%s", before, after)
		}
	})

	c.set(t, bundle("1.37.3"))
	before := c.whatRuns(t)
	c.tells(t, "artifacts stage --auto-approve", 0, "release:kubelet")
	if after := c.whatRuns(t); after != before {
		t.Errorf("before staging:\n%s\nafter it:\n%s", before, after)
	}
	c.ssh(t, newcomer, "rm -r /opt/drover/kubelet/1.37.3") // this one comes from the bundle
	c.tells(t, "upgrade --auto-approve", 0)
	if got := c.kubectl(t, "get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.kubeletVersion}"); got != "v1.37.3 v1.37.3 v1.37.3" {
		t.Errorf("the kubelets are %s", got)
	}
	c.tells(t, "check", 0)
}
