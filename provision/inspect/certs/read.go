package certs

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
	"sync"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/fleet"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Read reads the certificates of all hosts. Hosts that cannot be read are in Report.Unreachable.
func Read(ctx context.Context, c *inventory.Cluster, o fleet.Options) Report {
	source := observed.ReadOnly(c, o)
	defer source.Fleet.Close()
	var mu sync.Mutex
	seen := map[string]found{}
	unreachable := source.Fleet.ConnectAll(ctx, c.Hosts(), func(ctx context.Context, r fleet.Reader) error {
		h, _ := c.Host(r.Name())
		f, err := look(ctx, r, script(h, ""))
		if err != nil {
			return err
		}
		source.Fleet.Suspend(h.Name) // saves memory
		mu.Lock()
		defer mu.Unlock()
		seen[h.Name] = f
		return nil
	})
	return judge(c, seen, unreachable, source.Now())
}

// found is what one host has.
type found struct {
	files   map[string]file // the certificates that exist, by path
	keys    map[string]bool // the CA keys that exist, by path
	running map[string]bool // the units that are active
}

// file is a file that should have a certificate.
type file struct {
	pki.Description
	printed string // by pki.PrintCertificates
	damaged bool
	plain   bool // no link, and a single certificate
}

const marker = "@@drover-certs@@ "

// lookScript prints certificates, and none of the keys that a kubelet has in the same files.
//
//go:embed look.sh
var lookScript host.Code

// script returns the script for a host. root is a prefix of all paths, for tests.
func script(h inventory.Host, root string) host.Code {
	var paths, keys []string
	for _, ca := range authorities(h) {
		paths, keys = append(paths, ca.Cert.Path), append(keys, ca.Key.Path)
	}
	for _, c := range leaves(h) {
		paths = append(paths, c.Cert.Path)
	}
	for _, k := range kubelets() {
		paths = append(paths, k.path)
	}
	return host.Header("certs", [][2]string{
		{"marker", marker}, {"root", root}, {"paths", strings.Join(paths, " ")}, {"keys", strings.Join(keys, " ")},
		{"units", manifests.KubeletUnit + " " + manifests.ControllerUnit},
	}...) + pki.PrintCertificates() + lookScript
}

func look(ctx context.Context, h host.Reader, script host.Code) (found, error) {
	res, err := h.Probe(ctx, host.Script{Text: script}.Cmd())
	if err != nil {
		return found{}, err
	}
	out, err := res.Output(marker)
	if err != nil {
		return found{}, fmt.Errorf("%s: reading its certificates: %w", h.Name(), err)
	}
	f := found{map[string]file{}, map[string]bool{}, map[string]bool{}}
	for _, s := range out.Sections {
		switch s.Name {
		case "file", "link":
			d, err := pki.Describe([]byte(s.Body))
			f.files[s.Args] = file{d, s.Body, err != nil, s.Name == "file" && strings.Count(s.Body, "-----BEGIN ") == 1}
		case "key":
			f.keys[s.Args] = true
		case "running":
			f.running[s.Args] = true
		}
	}
	return f, nil
}
