package labtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// usersDir is a directory of users on the disk that a node's kubelet writes to, too.
const usersDir = "/srv/disk/users"

// What is not provably the cluster's is neither changed nor deleted: a BGP password that
// today's inventory does not give, the neighbors of another cluster of the same name, users'
// files on the kubelet's disk, and backups. The steps go on from each other.
func TestNoHarm(t *testing.T) {
	all := shape{Masters: 2, Nodes: 1, Routers: 1}
	c := begin(t, harmLab, all)
	password := filepath.Join(t.TempDir(), "bgp")
	if err := os.WriteFile(password, []byte(bgpSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	s := all
	s.Missing, s.BGPPassword = []string{"kube-master-2"}, password
	c.set(t, s)
	c.ssh(t, "kube-node-1", `set -e
mkdir /srv/disk
mount --bind /var/lib/kubelet /srv/disk
umount /var/lib/kubelet
rmdir /var/lib/kubelet
mkdir -p /srv/disk/kubelet `+usersDir+`/in
ln -s /srv/disk/kubelet /var/lib/kubelet
echo precious > `+usersDir+`/in/file`)
	c.others(t, "kube-node-1")
	bare := c.disk(t, "kube-node-1")
	c.bootstrap(t)
	for _, step := range []struct {
		name string
		do   func(t *testing.T)
	}{
		{"a password that is not given stays", c.passwordStays},
		{"an odd BIG-IP keeps nothing else from being mended", c.oddBigIP},
		{"another cluster of that name", func(t *testing.T) { c.anotherOfThatName(t, all) }},
		{"a reset leaves what is others'", func(t *testing.T) {
			c.resetLeavesOthers(t)
			c.isBare(t, "kube-node-1", bare)
		}},
	} {
		if !t.Run(step.name, step.do) {
			t.FailNow()
		}
	}
}

func (c *cluster) passwordStays(t *testing.T) {
	given := c.shape
	s := given
	s.BGPPassword, s.PasswordLeftOut = "", true
	c.set(t, s)
	r := c.drover(t, "apply", "--auto-approve")
	if r.Code != 0 || !strings.Contains(r.Stdout, "nothing to do") || !strings.Contains(r.Stderr, "BIG-IP f5-a: the inventory gives no password, and hosts' BGP sessions with it have one: it stays.") {
		t.Errorf("want nothing done, and to be told: %s", r)
	}
	if text := c.Must(t, "router", "f5-a", "show", "running-config"); !strings.Contains(text, " password ") {
		t.Errorf("f5-a has no password any more:\n%s", text)
	}
	soon(c.routesHeld)(t)
	c.set(t, given)
	c.inSync(t)
}

// oddBigIP: somebody has entered a host on a BIG-IP on its own, so that the cluster's
// configuration cannot be entered there. That is told, and all else is mended.
func (c *cluster) oddBigIP(t *testing.T) {
	const node = "kube-node-1"
	enter := func(lines string) {
		c.enter(t, "f5-a", "enable\nconfigure terminal\nrouter bgp 64512\n"+lines+"\nend\nwrite\n")
	}
	enter(" no neighbor " + c.address(node) + " peer-group " + c.Name + "\n neighbor " + c.address(node) + " remote-as 64512")
	c.ssh(t, node, "systemctl stop kube-proxy")
	r := c.drover(t, "apply", "--auto-approve")
	if want := "BIG-IP f5-a already has neighbor " + c.address(node) + " (" + node + ") without a peer-group"; r.Code != 1 || !strings.Contains(r.Stdout+r.Stderr, want) {
		t.Errorf("want exit 1 and %q: %s", want, r)
	}
	c.ssh(t, node, "systemctl is-active kube-proxy")
	enter(" no neighbor " + c.address(node) + " remote-as 64512")
	c.apply(t)
	soon(c.routesHeld)(t)
	c.inSync(t)
}

// anotherOfThatName: who makes a second cluster of one name is refused before anything is
// touched, and the first one keeps its neighbors.
func (c *cluster) anotherOfThatName(t *testing.T, all shape) {
	other := all
	other.Missing = []string{"kube-master-1", "kube-node-1"}
	path := c.inventory(t, c.Name+"-other", other)
	before, bare := c.Must(t, "router", "f5-a", "show", "running-config"), c.disk(t, "kube-master-2")
	r := drover(t, path, "apply", "--auto-approve")
	for _, want := range []string{"BIG-IP f5-a has a peer-group dt-harm with neighbors that are not hosts of this cluster", "It belongs to another cluster with that name"} {
		if r.Code != 1 || !strings.Contains(r.Stderr, want) {
			t.Errorf("want exit 1 and %q: %s", want, r)
		}
	}
	if diff := cmp.Diff(before, c.Must(t, "router", "f5-a", "show", "running-config")); diff != "" {
		t.Errorf("f5-a was changed (-before +now):\n%s", diff)
	}
	c.isBare(t, "kube-master-2", bare)
}

func (c *cluster) resetLeavesOthers(t *testing.T) {
	size := map[string]any{"storage": "1Mi"}
	c.kubectlIn(t, list(t, []any{
		map[string]any{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": map[string]any{"name": "disk"}, "spec": map[string]any{
			"capacity": size, "accessModes": []string{"ReadWriteOnce"}, "storageClassName": "local", "local": map[string]any{"path": usersDir},
			"nodeAffinity": map[string]any{"required": map[string]any{"nodeSelectorTerms": []any{map[string]any{"matchExpressions": []any{
				map[string]any{"key": "kubernetes.io/hostname", "operator": "In", "values": []string{"kube-node-1"}}}}}}},
		}},
		map[string]any{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": map[string]any{"name": "disk"}, "spec": map[string]any{
			"accessModes": []string{"ReadWriteOnce"}, "storageClassName": "local", "resources": map[string]any{"requests": size},
		}},
		map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": "writer"}, "spec": map[string]any{
			"volumes":    []any{map[string]any{"name": "disk", "persistentVolumeClaim": map[string]any{"claimName": "disk"}}},
			"containers": []any{withMount(c.web(t))},
		}},
	}), "apply", "-f", "-")
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/writer", "--timeout=90s", "--request-timeout=100s")
	if r := c.drover(t, "etcd", "snapshot"); r.Code != 0 {
		t.Fatal(r)
	}
	r := c.drover(t, "reset", "--with-workloads", "--confirm", c.Name)
	if r.Code != 0 || !strings.Contains(r.Stdout, "kube-master-1:/var/lib/drover/etcd-snapshots") {
		t.Fatalf("want exit 0, and to be told what is kept: %s", r)
	}
	if got := c.ssh(t, "kube-node-1", "cat "+usersDir+"/in/file; readlink /var/lib/kubelet; ls -A /srv/disk/kubelet"); got != "precious\n/srv/disk/kubelet" {
		t.Errorf("on the kubelet's disk there is %q", got)
	}
	if got := c.ssh(t, "kube-master-1", "ls /var/lib/drover/etcd-snapshots"); !strings.HasPrefix(got, "etcd-") {
		t.Errorf("the snapshots are %q", got)
	}
	if text := c.Must(t, "router", "f5-a", "show", "running-config"); strings.Contains(text, c.Name) {
		t.Errorf("f5-a still knows the cluster:\n%s", text)
	}
	if r := c.drover(t, "reset", "--with-backups", "--confirm", c.Name); r.Code != 0 {
		t.Error(r)
	}
	if got := c.ssh(t, "kube-master-1", "ls -d /var/lib/drover 2>/dev/null || :"); got != "" {
		t.Errorf("with its backups gone there is still %s", got)
	}
}

// withMount is a container with a part of the volume "disk" mounted.
func withMount(container map[string]any) map[string]any {
	container["volumeMounts"] = []any{map[string]any{"name": "disk", "mountPath": "/data", "subPath": "in"}}
	return container
}
