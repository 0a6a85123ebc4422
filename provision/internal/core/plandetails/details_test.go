package plandetails

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// localShell runs commands on this machine and counts them.
type localShell struct {
	calls atomic.Int32
	err   error
}

func (*localShell) Name() string { return "local" }

func (s *localShell) Probe(ctx context.Context, c host.Cmd) (host.Result, error) {
	s.calls.Add(1)
	out, err := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...).Output()
	return host.Result{Stdout: out}, errors.Join(err, s.err)
}

func TestAddReadsOnlyChangedPublicFiles(t *testing.T) {
	large := strings.Repeat("a: 1\n", maxFileSize)
	for name, tc := range map[string]struct {
		probed, onDisk   string
		mode, wantedMode fs.FileMode
		err              error
		calls            int32
		diff             string
	}{
		"changed":                 {"a: 1\n", "a: 1\n", 0o644, 0o644, nil, 1, "- a: 1|+ a: 2"},
		"only the mode":           {"a: 2\n", "a: 2\n", 0o666, 0o644, nil, 0, ""},
		"private on the host":     {"a: 1\n", "a: 1\n", 0o640, 0o644, nil, 0, ""},
		"meant to be private":     {"a: 1\n", "a: 1\n", 0o644, 0o600, nil, 0, ""},
		"changed after the probe": {"a: 1\n", "a: 3\n", 0o644, 0o644, nil, 1, ""},
		"too large":               {large, large, 0o644, 0o644, nil, 1, ""},
		"the read fails":          {"a: 1\n", "a: 1\n", 0o644, 0o644, errors.New("lost"), 1, ""},
	} {
		path := filepath.Join(t.TempDir(), "a file")
		if err := os.WriteFile(path, []byte(tc.onDisk), 0o600); err != nil {
			t.Fatal(err)
		}
		var p plan.Plan
		var wanted []resource.Resource
		for _, h := range []string{"n1", "n2"} {
			f := resource.File{Host: h, Path: path, Content: []byte("a: 2\n"), Mode: tc.wantedMode}
			before := resource.File{Content: []byte(tc.probed), Mode: tc.mode}.Item().Want
			wanted, p.Changes = append(wanted, f), append(p.Changes, plan.Change{Item: f.Item(), Action: plan.Update, Before: before})
		}
		shell := &localShell{err: tc.err}
		Add(t.Context(), &p, &inventory.Cluster{}, 1, wanted, func(string) host.Reader { return shell })
		for _, c := range p.Changes {
			diff := ""
			if c.Details != nil {
				diff = strings.Join(c.Details.Diff, "|")
			}
			if diff != tc.diff || shell.calls.Load() != tc.calls {
				t.Errorf("%s: %s: %q after %d commands", name, c.ID, diff, shell.calls.Load())
			}
		}
	}
}

func TestChangedLines(t *testing.T) {
	for _, tc := range [][3]string{
		{"cgroupDriver: cgroupfs", "cgroupDriver: systemd", "- cgroupDriver: cgroupfs|+ cgroupDriver: systemd"},
		{"a:\n  x: 1\n  b:\n    on: true", "a:\n  x: 1\n  b:\n    on: false", "  a:|    b:|-     on: true|+     on: false"},
		{"Exec=k \\\n  --ip=10.0.0.1", "Exec=k \\\n  --ip=10.0.0.1 \\\n  --v=4", "  Exec=k|+   --v=4"},
		{"server m-1 10.0.0.1:6443\nserver m-2 10.0.0.2:6443", "server m-1 10.0.0.1:6443", "- server m-2 10.0.0.2:6443"},
		{"--v=4\n--other=word", "--token-auth-file=/etc/t", "- --v=4|- --other=***|+ --token-auth-file=/etc/t"},
		{"\x1b[2J\r\u202e 1", "\x1b", `- \x1b[***\r*** 1|+ \x1b`},
		{"a: 1\r\n", "a: 1\n", "  (only the ends of lines differ)"},
		{strings.Repeat("1\n", 100), "", strings.Repeat("- 1|", maxLines) + "and 40 more"},
	} {
		if got := strings.Join(changedLines(tc[0], tc[1], nil), "|"); got != tc[2] {
			t.Errorf("got  %q\nwant %q", got, tc[2])
		}
	}
}

func TestSecretsAreMasked(t *testing.T) {
	const public = "Environment=A=b\nserver = \"https://mirror\"\nname: a\n"
	check := func(current, wanted string) {
		got := strings.Join(changedLines(current, wanted, []string{"hunter-bgp"}), "\n")
		if got == "" || strings.Contains(got, "hunter") || strings.Contains(got, "4711") {
			t.Errorf("%q → %q:\n%s", current, wanted, got)
		}
	}
	for _, anywhere := range []string{
		"--client-secret=hunter", "password = 4711", "name: hunter-bgp", "Environment=HTTPS_PROXY=http://u:hunter@proxy",
		`server = "https://mirror?sig=hunter"`, "staticPodURLHeader:\n  X-Own:\n  - hunter", "stats auth admin:hunter",
		"-----BEGIN PRIVATE KEY-----\nhunter", "token: |\n  hunter", "token: |\n  hunter=x", "header:\n- hunter== # prod",
	} {
		check(public+anywhere, public)
		check(public, public+anywhere)
	}
	for _, onHost := range []string{
		"hunter", "hunter=", "hunter==", `"hunter=",`, "hunter:x", "# use hunter", "Environment=X=hunter", "--x=hunter", "x: 47114711",
		`server = "https://mirror/hunter"`, "name: a # hunter", `authorization = "hunter"`, "hunter\n  a: 1",
		"hunter== # prod", "hunter= # prod", `"hunter==", "other=",`, `"hunter=", "other",`, "- hunter=x",
	} {
		check(public+onHost, public)
	}
}

func TestInterrupts(t *testing.T) {
	config := func(lines ...string) string { return bgp.Describe(lines) }
	for _, tc := range []struct {
		masters              int
		id, key, value, want string
	}{
		{1, "m/unit:kube-apiserver.service", "active", "active", "the Kubernetes API"},
		{3, "m/unit:kube-apiserver.service", "active", "active", "watches"},
		{3, "m/unit:kube-apiserver.service", "active", "failed", ""},
		{2, "m/unit:etcd.service", "active", "active", "the Kubernetes API"},
		{3, "m/unit:etcd.service", "active", "active", "requests to"},
		{3, "m/unit:drover-haproxy.service", "active", "active", ""},
		{3, "cluster/drain:n", "pods", "web/a", "these pods"},
		{3, "cluster/drain:n", "pods", "none, but new pods can still be scheduled", ""},
		{3, "cluster/node:n", "fields", "spec.taints.a:NoExecute: (none) → b", "the pods"},
		{3, "cluster/node:n", "fields", "spec.taints.a:NoExecute: a → b", "the pods"},
		{3, "cluster/node:n", "fields", "spec.taints.a:NoExecute: b → (none)", ""},
		{3, "cluster/node:n", "fields", "spec.taints.a:NoExecute: b → (none); spec.taints.c:NoSchedule: (none) → d", ""},
		{3, "cluster/node:n", "fields", "metadata.annotations[projectcalico.org/RouteReflectorClusterID]: (none) → 224.0.0.1", "the BGP sessions"},
		{3, "cluster/object:BGPPeer drover-route.reflectors", "fields", "spec.peerSelector: a → b", "the BGP sessions"},
		{3, "cluster/object:BGPPeer drover-f5-a", "fields", "spec.asNumber: 1 → 2", "all BGP sessions of f5-a"},
		{3, "cluster/object:BGPPeer drover-f5-a", "fields", "metadata.labels.a: 1 → 2", ""},
		{3, "cluster/object:Secret kube-system/drover-bgp", "fields", "data.f5-a: differs", "all BGP sessions of f5-a"},
		{3, "f5-a/bgp:neighbors", "configuration", config(" no neighbor c password"), "all BGP sessions of f5-a"},
		{3, "f5-a/bgp:neighbors", "configuration", config(" neighbor c peer-group", " neighbor c remote-as 1"), ""},
		{3, "f5-a/bgp:neighbors", "configuration", config(" neighbor 10.0.0.1 peer-group c"), ""},
		{3, "f5-a/bgp:neighbors", "configuration", config(" neighbor 10.0.0.1 peer-group c", " no neighbor 10.0.0.2 peer-group c"), "BGP between f5-a and 10.0.0.2"},
	} {
		cluster := &inventory.Cluster{BigIPs: []inventory.BigIP{{Name: "f5-a"}}}
		got := interrupts(&plan.Change{Item: plan.Item{ID: plan.ID(tc.id)}, Action: plan.Update, Before: plan.State{tc.key: tc.value}}, cluster, tc.masters)
		if !strings.HasPrefix(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%+v: %q", tc, got)
		}
	}
}
