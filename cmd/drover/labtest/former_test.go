package labtest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// former is the commit of the drover that made the cluster. It is the last release's as soon
// as there is one.
const former = "489aefd"

// A cluster that a former drover has made is as it should be, but for what this one changes on
// purpose, and that restarts only kube-proxy, which changes to the kubelet's certificate.
func TestClusterOfAFormerDrover(t *testing.T) {
	suite.Need(t)
	source, binary := filepath.Join(t.TempDir(), "source"), filepath.Join(t.TempDir(), "drover")
	checkout := filepath.Dir(filepath.Dir(os.Getenv("DROVER"))) // of which that is bin/drover
	if r := labkit.Run(t, "", "git", "-C", checkout, "worktree", "add", "--detach", source, former); r.Code != 0 {
		t.Fatalf("this checkout has no history; run `git fetch --unshallow`: %s", r)
	}
	t.Cleanup(func() { labkit.Run(t, "", "git", "-C", checkout, "worktree", "remove", "--force", source) })
	if r := labkit.Run(t, "", "go", "-C", source, "build", "-trimpath", "-o", binary, "./cmd/drover"); r.Code != 0 {
		t.Fatal(r)
	}
	c := begin(t, oddLab, shape{Masters: 1, Nodes: 1, Routers: 1, PasswordLeftOut: true})
	if r := labkit.Run(t, "", binary, "-i", c.path(), "apply", "--auto-approve"); r.Code != 0 {
		t.Fatal(r)
	}
	starts := func() (all []string) {
		for _, h := range c.hosts() {
			all = append(all, c.ssh(t, h, "systemctl show -p Id,ExecMainStartTimestampMonotonic etcd kube-apiserver kube-controller-manager kube-scheduler kubelet containerd drover-haproxy"))
		}
		return all
	}
	before := starts()
	want := map[string]string{"f5-a/bgp:neighbors": "update"} // its prefix list, limit and description
	for _, h := range c.hosts() {
		for what, action := range map[string]string{
			"unit:kube-proxy.service": "update", "file:/etc/kubernetes/kube-proxy.conf": "update", "fact:drover": "update",
			"file:/etc/kubernetes/pki/kube-proxy.key": "delete", "file:/etc/kubernetes/pki/kube-proxy.crt": "delete",
		} {
			want[h+"/"+what] = action
		}
	}
	for _, id := range []string{
		"cluster/object:ClusterRoleBinding drover:node-proxier",
		"kube-master-1/file:/etc/kubernetes/drover-controller.conf",
		"kube-master-1/program:drover-controller",
		"kube-master-1/file:/etc/systemd/system/drover-controller.service",
		"kube-master-1/certificate:drover-controller",
		"kube-master-1/unit:drover-controller.service",
		"cluster/addresses:hosts",
		"cluster/object:ValidatingAdmissionPolicy drover-removed-machines",
		"cluster/object:ValidatingAdmissionPolicyBinding drover-removed-machines",
		"cluster/object:MutatingAdmissionPolicy drover-calico-cni-token",
		"cluster/object:MutatingAdmissionPolicyBinding drover-calico-cni-token",
		"cluster/object:ClusterRole drover:controller:kubelet-serving",
		"cluster/object:ClusterRoleBinding drover:controller:kubelet-serving",
		"cluster/object:Role kube-system/drover:controller",
		"cluster/object:RoleBinding kube-system/drover:controller",
		"cluster/object:Role default/drover:controller",
		"cluster/object:RoleBinding default/drover:controller",
		"cluster/object:Secret kube-system/drover-bgp-mesh",
		"cluster/object:Role kube-system/drover-bgp",
		"cluster/object:RoleBinding kube-system/drover-bgp",
		"kube-master-1/file:/var/lib/drover/versions.drover",
	} {
		want[id] = "create"
	}
	c.tells(t, "check", 2)
	c.expectPlan(t, want)
	c.apply(t)
	c.inSync(t)
	for _, h := range c.hosts() {
		c.ssh(t, h, "! ls /etc/kubernetes/pki | grep kube-proxy")
	}
	c.login(t)
	c.newService(t, "after")
	if d := cmp.Diff(before, starts()); d != "" {
		t.Errorf("something was started again:\n%s", d)
	}
}
