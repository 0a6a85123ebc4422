package desired

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/membership"
	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// others are non-default values by attribute. If an attribute needs another block, the inventory of
// TestEffects has it.
var others = map[string]string{
	"cluster.kubernetes":                `"1.37.1"`,
	"cluster.certificate_lifetime":      `"12m"`,
	"cluster.ca_fingerprint":            `"sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"`,
	"cluster.expose_metrics":            `["10.20.0.8/32"]`,
	"cluster.timeout_factor":            `4`,
	"cluster.api.endpoint":              `"k8s.example.net:6443"`,
	"artifacts.mirror":                  `"http://mirror.example.net"`,
	"artifacts.registry":                `"registry.example.net"`,
	"artifacts.registry_http":           `true`,
	"artifacts.pull":                    `"push"`,
	"artifacts.fan_out":                 `true`,
	"artifacts.fan_out_port":            `10271`,
	"etcd.version":                      `"3.6.15"`,
	"etcd.extra_args":                   `{ v = 2 }`,
	"etcd.snapshot_every":               `"1h"`,
	"etcd.snapshot_directory":           `"/mnt/backup"`,
	"etcd.snapshot_command":             `["/bin/upload"]`,
	"etcd.backup_recipients":            `["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINI45DD7cPvqyWHfHMSWZu7vQk/dusUVlo2YYnbB2snQ alice"]`,
	"runc.version":                      `"1.3.5"`,
	"cni.version":                       `"1.9.0"`,
	"pause.version":                     `"3.10.2"`,
	"containerd.version":                `"2.2.8"`,
	"containerd.systemd_cgroup":         `false`,
	"containerd.restrict_oom_score_adj": `true`,
	"containerd.proxy":                  `"http://proxy.example.net:3128"`,
	"kubelet.max_pods":                  `50`,
	"kubelet.config":                    `{ imageGCHighThresholdPercent = 80 }`,
	"kubelet.extra_args":                `{ v = 2 }`,
	"kube_proxy.config":                 `{ mode = "ipvs" }`,
	"kube_proxy.extra_args":             `{ v = 2 }`,
	"apiserver.extra_args":              `{ v = 2 }`,
	"controller_manager.extra_args":     `{ v = 2 }`,
	"scheduler.extra_args":              `{ v = 2 }`,
	"coredns.version":                   `"1.14.6"`,
	"coredns.replicas":                  `3`,
	"coredns.forwarders":                `["10.20.0.53"]`,
	"coredns.hosts":                     `{ "db.example.net" = "10.20.5.7" }`,
	"calico.keep_source":                `["10.20.0.0/16"]`,
	"artifacts.bundle":                  `"prod1.bundle"`,
	"registry.mirror":                   `"https://harbor.example.net/hub"`,
	"registry.token":                    `"a-token"`,
	"oidc.issuer":                       `"https://other.example.net"`,
	"oidc.client_id":                    `"other"`,
	"oidc.ca":                           `file("../../../../inventory/testdata/bigip.crt")`,
	"oidc.username_claim":               `"email"`,
	"oidc.groups_claim":                 `"roles"`,
	"oidc.required_claims":              `{ hd = "example.net" }`,
	"oidc.roles":                        `{ developers = "view" }`,
	"bigip.subnets":                     `["10.90.0.0/28"]`,
	"calico.version":                    `"3.30.2"`,
	"calico.as_number":                  `64513`,
	"calico.max_blocks_per_host":        `2`,
	"capacity.reservation":              `"gdc"`,
	"bigip.as_number":                   `64513`,
	"bigip.accept":                      `["192.0.2.0/24"]`,
	"kube_node.failure_domain":          `"esx-01"`,
	"kube_node.labels":                  `{ tier = "web" }`,
	"kube_node.taints":                  `["a:NoSchedule"]`,
}

// The reference of the inventory says which services a change restarts, and which settings cannot
// be changed. Both must be true.
func TestEffects(t *testing.T) {
	documented := inventory.Effects()
	var fixed, noted []string
	for name, e := range documented {
		if e.Fixed {
			fixed = append(fixed, name[strings.LastIndex(name, ".")+1:])
		}
		if _, tried := others[name]; !tried && len(e.Restarts) > 0 && strings.Count(name, ".") == 1 {
			t.Errorf("%s is not tried here", name)
		}
	}
	for _, s := range membership.Of(&inventory.Cluster{}) {
		noted = append(noted, s.Name)
	}
	slices.Sort(fixed)
	slices.Sort(noted)
	if d := cmp.Diff(noted, fixed); d != "" {
		t.Errorf("what cannot be changed (-recorded +documented):\n%s", d)
	}

	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	bundle, err := trust.Generate(now)
	if err != nil {
		t.Fatal(err)
	}
	in := Inputs{
		Bundle: bundle, CalicoManifest: manifest(t),
		Now: func() time.Time { return now }, Unreachable: func(string) bool { return false },
		Machine: func(string) (int, int64) { return 4, 8 << 30 },
	}
	before := reads(t, in, "", "")
	for name, value := range others {
		var got []string
		after := reads(t, in, name, value)
		for reader, what := range before {
			if after[reader] != "" && after[reader] != what {
				got = append(got, reader)
			}
		}
		slices.Sort(got)
		if d := cmp.Diff(documented[name].Restarts, got); d != "" {
			t.Errorf("%s = %s (-documented +restarted):\n%s", name, value, d)
		}
	}
}

// reads returns the inputs that each service and each of drover's workloads was started with, in a
// cluster where the attribute has this value.
func reads(t *testing.T, in Inputs, attribute, value string) map[string]string {
	t.Helper()
	blocks := map[string]string{
		"cluster":     "masters = [\"m1\"]\n",
		"kube_master": "address = \"10.90.0.11\"\n",
		"kube_node":   "address = \"10.90.0.21\"\n",
		"bigip":       "peer_address = \"10.90.0.5\"\n",
	}
	if path := strings.Split(attribute, "."); attribute != "" {
		line := path[len(path)-1] + " = " + value + "\n"
		if len(path) == 3 {
			line = path[1] + " {\n" + line + "}\n"
		}
		blocks[path[0]] += line
	}
	for name, usual := range map[string]string{"issuer": "https://sso.example.net", "client_id": "kubernetes"} {
		if attribute != "oidc."+name {
			blocks["oidc"] += fmt.Sprintf("%s = %q\n", name, usual)
		}
	}
	var text strings.Builder
	for kind, lines := range blocks {
		label := map[string]string{"cluster": `"one"`, "kube_master": `"m1"`, "kube_node": `"n1"`, "bigip": `"f5-a"`, "oidc": `"corp"`, "registry": `"docker.io"`}[kind]
		fmt.Fprintf(&text, "%s %s {\n%s}\n", kind, label, lines)
	}
	const name = "inventory.hcl"
	c, problems := inventory.Options{Instead: map[string][]byte{name: []byte(text.String())}}.Load(name)
	if c == nil {
		t.Fatalf("%s = %s: %v", attribute, value, problems)
	}
	in.Cluster, in.Lock = c, artifact.Lock{Files: map[string]string{}}
	for _, r := range artifact.All(c) {
		in.Lock.Files[r.Path] = "sha256:" + strings.Repeat("0", 64)
	}
	in.CalicoManifest = bytes.ReplaceAll(in.CalicoManifest, []byte("v3.30.1"), []byte("v"+c.Calico.Version))
	rs, err := Build(in)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, r := range rs {
		switch r := r.(type) {
		case resource.Unit:
			if r.Verb == "" { // otherwise it is only reloaded
				out[strings.TrimSuffix(r.Name, ".service")] += r.Item().Want["inputs"]
			}
		case resource.Object:
			if template, is, _ := unstructured.NestedMap(r.Object.Object, "spec", "template"); is {
				out[r.Object.GetName()] = fmt.Sprint(template)
			}
		}
	}
	return out
}
