package trial

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
)

// here runs commands on this machine.
type here struct{}

func (here) Run(ctx context.Context, c host.Cmd) (host.Result, error) {
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Stdin, cmd.Stdout = c.Stdin, &out
	err := cmd.Run()
	return host.Result{Stdout: out.Bytes()}, err
}

// programs returns a directory that any user can read, for programs. Their sandbox needs root.
func programs(t *testing.T) string {
	t.Helper()
	tiertest.Root(t)
	dir, err := os.MkdirTemp("/tmp", "drover-trial-test") // TMPDIR may be closed to others
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func install(t *testing.T, dir, program string, content []byte) {
	t.Helper()
	at := Trial{Dir: dir, Version: "1.37.2"}.path(program)
	err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, content, 0o755))
	for name := at; name != dir; name = filepath.Dir(name) { // whatever the umask
		err = errors.Join(err, os.Chmod(name, 0o755))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// written returns positions in which each key has the line of its number, from 1.
func written(keys ...string) inventory.Where {
	w := inventory.Where{Attrs: map[string]diag.Range{}}
	for i, key := range keys {
		w.Attrs[key] = diag.Range{File: "c.hcl", Start: diag.Pos{Line: i + 1, Column: 1}}
	}
	return w
}

// The real programs name what they do not take, and nothing else: not hidden flags, and not gates that are locked to the
// value that is set.
func TestRealPrograms(t *testing.T) {
	dir := programs(t)
	for _, program := range []string{"kubelet", "kube-proxy", "kube-apiserver"} {
		content, err := os.ReadFile(tiertest.Component(t, "kubernetes", program))
		if err != nil {
			t.Fatal(err)
		}
		install(t, dir, program, content)
	}
	where := written("extra_args.containerd", "config.featureGates", "config.logging", "extra_args.runtime-config", "extra_args.disable-admission-plugins", "config.gone")
	problems, err := Trial{Version: "1.37.2", Dir: dir, Uses: []Use{
		{Program: "kubelet", Where: where, Flags: map[string]string{"containerd": "x", "housekeeping-interval": "1s", "node-ip": "", "ours": ""}, Config: map[string]any{
			"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "logging": map[string]any{"format": "text", "gone": 1},
			"featureGates": map[string]any{"SidecarContainers": true, "HostnameOverride": false, "NodeDeclaredFeatures": true},
		}},
		{Program: "kube-proxy", Where: where, Config: map[string]any{"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "gone": 1}},
		{Program: "kube-apiserver", Where: where, Flags: map[string]string{
			"runtime-config": "api/all=true,apps/v1=true,scheduling.k8s.io/v1alpha2=true", "disable-admission-plugins": "JobValidation,Priority",
		}},
	}, Objects: []kube.Prerelease{
		{GroupVersion: "scheduling.k8s.io/v1alpha2", Kind: "Workload", Names: []string{"a/b"}},
		{GroupVersion: "networking.k8s.io/v1beta1", Kind: "ServiceCIDR", Names: []string{"c"}, Others: []string{"networking.k8s.io/v1"}, GoneIn: "1.37"},
		{GroupVersion: "resource.k8s.io/v1beta2", Kind: "DeviceClass", Names: []string{"d"}, GoneIn: "1.39"},
	}}.Run(t.Context(), here{})
	if err != nil {
		t.Fatal(err)
	}
	want := `c.hcl:1:1: error: kubelet 1.37.2 has no flag "containerd"
c.hcl:2:1: error: kubelet 1.37.2 refuses HostnameOverride=false
c.hcl:2:1: error: kubelet 1.37.2 has no feature gate "SidecarContainers"
c.hcl:3:1: error: kubelet 1.37.2 has no setting "logging.gone"
c.hcl:4:1: error: kube-apiserver 1.37.2 has no API version "scheduling.k8s.io/v1alpha2"
c.hcl:5:1: error: kube-apiserver 1.37.2 has no admission plugin "JobValidation"
c.hcl:6:1: error: kube-proxy 1.37.2 has no setting "gone"
error: kubelet 1.37.2 has no flag "ours", which drover sets
error: Kubernetes 1.37.2 does not serve scheduling.k8s.io/v1alpha2 Workload: a/b
warning: Kubernetes 1.37.2 does not serve networking.k8s.io/v1beta1 ServiceCIDR: c`
	if diff := cmp.Diff(want, problems.Error()); diff != "" {
		t.Error(diff)
	}
}

// A program that objects to nothing has not said that it takes a setting. It runs without root and without a network.
func TestProgramThatDoesNotTell(t *testing.T) {
	dir := programs(t)
	install(t, dir, "kubelet", []byte("#!/bin/sh\necho user $(id -u), $(grep -vc ^Iface /proc/net/route) routes\n"))
	_, err := Trial{Version: "1.37.2", Dir: dir, Uses: []Use{{Program: "kubelet", Flags: map[string]string{"v": "1"}}}}.Run(t.Context(), here{})
	if err == nil || !strings.Contains(err.Error(), "does not tell which flags it takes. It said: user 65534, 0 routes") {
		t.Error(err)
	}
}
