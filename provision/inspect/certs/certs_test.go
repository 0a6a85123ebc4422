package certs

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

const day = 24 * time.Hour

var made = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// install writes the certificates of a host below a directory, which it returns. All its units are active.
// It adds the CAs that cas lacks.
func install(t *testing.T, h inventory.Host, cas map[pki.CAName]pki.Authority) string {
	root := t.TempDir()
	put := func(path string, content []byte) {
		must(0, os.MkdirAll(filepath.Dir(root+path), 0o700))
		must(0, os.WriteFile(root+path, content, 0o700))
	}
	for _, ca := range authorities(h) {
		if cas[ca.Name].Cert == nil {
			cas[ca.Name] = must(pki.NewCA(ca.CommonName, made, pki.CAValidity))
		}
		put(ca.Cert.Path, cas[ca.Name].CertPEM())
		put(ca.Key.Path, must(cas[ca.Name].Key.PEM()))
	}
	address := netip.MustParseAddr("10.0.0.1")
	for _, c := range leaves(h) {
		c.Leaf.IPs = []netip.Addr{address}
		cert, _, err := cas[c.CA].Issue(c.Leaf, made)
		put(c.Cert.Path, must(cert, err))
	}
	for _, k := range kubelets() {
		cert, key, err := cas[pki.ClusterCA].Issue(pki.KubeletClientLeaf(pki.Host{Name: h.Name}), made)
		put(k.path, must(slices.Concat(cert, key), err))
	}
	put("/systemctl", []byte("#!/bin/sh\necho active\n"))
	t.Setenv("PATH", root+":"+os.Getenv("PATH"))
	return root
}

func TestNoKeyLeavesAHost(t *testing.T) {
	h := inventory.Host{Name: "m1", Role: inventory.RoleMaster}
	root := install(t, h, map[pki.CAName]pki.Authority{})
	text := string(must(os.ReadFile(root + pki.KubeletServerPath)))
	must(0, os.WriteFile(root+pki.KubeletServerPath, []byte(strings.Replace(text, "-----END CERTIFICATE-----\n", "", 1)), 0o600))
	out := string(must(hosttest.Local{}.Probe(t.Context(), host.Script{Text: script(h, root)}.Cmd())).Stdout)
	if !strings.Contains(out, marker+"end") || strings.Contains(out, "END EC PRIVATE KEY") || strings.Contains(out, "\nMHcCAQEE") {
		t.Error(out)
	}
}

func TestWhatRenewsACertificate(t *testing.T) {
	for name, c := range map[string]struct {
		age     time.Duration
		change  func(c *inventory.Cluster, m, n found)
		want    string // pairs of HOST/NAME and its renewer
		problem string
	}{
		"all is well": {want: "m1/ca nothing m1/apiserver controller m1/etcd/peer controller n1/kubelet-client kubelet n1/kubelet-server kubelet"},
		"no controller": {
			change: func(_ *inventory.Cluster, m, _ found) { delete(m.running, manifests.ControllerUnit) },
			want:   "m1/apiserver apply n1/kubelet-server nothing n1/kubelet-client kubelet", problem: "m1, n1: kubelet-server is not renewed",
		},
		"no key of a CA": {
			change: func(_ *inventory.Cluster, m, _ found) { delete(m.keys, pki.Dir+"/etcd/ca.key") },
			want:   "m1/etcd/peer apply m1/apiserver controller", problem: "etcd/ca.key is absent",
		},
		"a foreign one": {
			change: func(_ *inventory.Cluster, m, n found) {
				m.files[pki.Dir+"/scheduler.crt"] = n.files[pki.KubeletServerPath]
			},
			want: "m1/scheduler apply", problem: "m1: drover did not make scheduler",
		},
		"no rotation": {
			change: func(c *inventory.Cluster, _, _ found) {
				c.KubeNodes[0].Kubelet.Config = inventory.Settings{"rotateCertificates": false}
			},
			want: "n1/kubelet-client nothing m1/kubelet-client kubelet", problem: "rotateCertificates off",
		},
		"late": {age: 340 * day, want: "m1/scheduler controller", problem: "m1: scheduler ends within 30 days"},
		"late, for a short lifetime": {
			age: 360 * day, change: func(c *inventory.Cluster, _, _ found) { c.CertificateLifetime = 90 * 24 * 60 * 60 },
			problem: "m1: scheduler ends within 7 days",
		},
		"expired": {age: 366 * day, want: "m1/apiserver controller n1/kubelet-client apply", problem: "kubelet-client has expired: `drover apply` renews it"},
		"another CA": {
			change: func(_ *inventory.Cluster, m, _ found) { m.files[pki.Dir+"/ca.crt"] = m.files[pki.Dir+"/etcd/ca.crt"] },
			want:   "n1/kubelet-client apply", problem: "n1: kubelet-client is of a CA that the cluster does not trust",
		},
	} {
		cluster := &inventory.Cluster{
			KubeMasters: []inventory.Host{{Name: "m1", Role: inventory.RoleMaster}},
			KubeNodes:   []inventory.Host{{Name: "n1", Role: inventory.RoleNode}, {Name: "n2", Role: inventory.RoleNode}},
		}
		seen, cas := map[string]found{}, map[pki.CAName]pki.Authority{}
		for _, h := range cluster.Hosts()[:2] {
			seen[h.Name] = must(look(t.Context(), hosttest.Local{Banner: "welcome"}, script(h, install(t, h, cas))))
		}
		if c.change != nil {
			c.change(cluster, seen["m1"], seen["n1"])
		}
		r := judge(cluster, seen, map[string]error{"n2": errors.New("off")}, made.Add(c.age))
		var have []string
		for _, cert := range r.Certificates {
			have = append(have, fmt.Sprintf("%s/%s %s", cert.Host, cert.Name, cert.RenewedBy))
			if cert.UsedBy == "" {
				t.Errorf("%s has no user", cert.Name)
			}
		}
		for pair := range slices.Chunk(strings.Fields(c.want), 2) {
			if !slices.Contains(have, strings.Join(pair, " ")) {
				t.Errorf("%s: no %v in %q", name, pair, have)
			}
		}
		if problems := strings.Join(r.Problems, "\n"); !strings.Contains(problems, c.problem) || (problems == "") != (c.problem == "") || !slices.Equal(r.NotRead, []string{"n2"}) {
			t.Errorf("%s: %v were not read; problems:\n%s", name, r.NotRead, problems)
		}
	}
}
