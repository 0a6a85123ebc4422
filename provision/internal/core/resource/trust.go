package resource

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/plan"
)

// This file has the resources for certificates and keys on a host. For each, Item gives the wanted state, Scope the
// paths to read from the host, and Observe the current state from what was read.

// clusterOwn is the placeholder for the cluster's own certificates and keys in a plan. It makes a plan the
// same before and after they are generated.
const clusterOwn = "the cluster's"

// Shared is the resource for a host's copy of one file of the trust bundle: the CA certificates and keys that
// are the same throughout the cluster.
type Shared struct {
	Host   string
	File   pki.File
	Bundle *trust.Bundle
	Needs  []plan.ID
}

// Item returns the plan item, with the placeholder clusterOwn as the wanted content.
func (s Shared) Item() plan.Item {
	return plan.Item{ID: FileID(s.Host, s.File.Path), Needs: s.Needs, Want: plan.State{
		"content": s.content(), "mode": modeText(s.File.Mode), "owner": ownerText(s.File.Owner),
	}}
}

// content returns the placeholder. A rotation changes it, which restarts the units that read the file.
func (s Shared) content() string {
	if n := s.Bundle.Rotations().Version(s.File.Path); n > 0 {
		return fmt.Sprintf("%s, version %d", clusterOwn, n+1)
	}
	return clusterOwn
}

// Scope returns the path of the file.
func (s Shared) Scope() probe.Scope { return probe.Scope{Paths: []string{s.File.Path}} }

// Observe returns the state of the file, including whether its content matches the bundle.
func (s Shared) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(FileID(s.Host, s.File.Path))
	if err != nil {
		return nil, err
	}
	state, err := fileState(snap, s.File.Path)
	if err == nil && state != nil {
		if state["content"] == s.Bundle.Digest(s.File.Path) {
			state["content"] = s.content()
		} else {
			state["content"] = "another"
		}
	}
	return state, err
}

// Files returns the file to write, with its content from the bundle.
func (s Shared) Files(plan.Change) ([]host.File, error) {
	return []host.File{PKIFile(s.File, s.Bundle.Content(s.File.Path))}, nil
}

// Apply writes the file.
func (s Shared) Apply(ctx context.Context, w Env, c plan.Change) error { return write(ctx, w, s, c) }

// PKIFile returns a file to write, with the path, mode and owner of f.
func PKIFile(f pki.File, content []byte) host.File {
	return host.File{Path: f.Path, Content: content, FileMeta: host.FileMeta{Mode: f.Mode, Owner: f.Owner}}
}

// Certificate is the resource for a leaf certificate and its private key on a host. A CA from Bundle signs it.
type Certificate struct {
	Host   string
	Cert   pki.Certificate
	Bundle *trust.Bundle
	Needs  []plan.ID
	Now    func() time.Time
}

// CertificateID returns the ID of a certificate on a host.
func CertificateID(hostname, name string) plan.ID {
	return plan.NewID(hostname, "certificate", name)
}

// Item returns the wanted properties of the certificate and the mode of its key.
func (c Certificate) Item() plan.Item {
	want := pki.Wanted(c.Cert.Leaf, c.authority().Describe())
	want["issuer"] = clusterOwn
	want["key"] = modeText(c.Cert.Key.Mode)
	return plan.Item{ID: CertificateID(c.Host, c.Cert.Name), Needs: c.Needs, Want: want}
}

func (c Certificate) authority() pki.Authority { return c.Bundle.Authority(c.Cert.CA) }

// Scope returns the paths of the certificate and its key.
func (c Certificate) Scope() probe.Scope {
	return probe.Scope{Paths: []string{c.Cert.Cert.Path, c.Cert.Key.Path}}
}

// Observe returns the properties of the certificate. A malformed certificate is a state that needs
// a replacement, not an error.
func (c Certificate) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(CertificateID(c.Host, c.Cert.Name))
	if err != nil {
		return nil, err
	}
	if _, ok := snap.Files[c.Cert.Cert.Path]; !ok {
		return nil, nil
	}
	desc, err := pki.Describe([]byte(snap.Texts[c.Cert.Cert.Path]))
	if err != nil {
		return plan.State{"certificate": "unreadable"}, nil //nolint:nilerr // a malformed certificate is a state
	}
	state := pki.State(desc, c.Cert.Leaf.Validity, c.Now())
	if state["issuer"] == pki.Wanted(c.Cert.Leaf, c.authority().Describe())["issuer"] {
		state["issuer"] = clusterOwn
	}
	key, ok := snap.Files[c.Cert.Key.Path]
	switch {
	case !ok:
		state["key"] = "absent"
	case key.Size == 0:
		state["key"] = "empty"
	default:
		state["key"] = modeText(key.Mode)
	}
	return state, nil
}

// Files returns a new certificate with a new key. The key is written first, because an interrupted
// run must not leave a valid certificate without its key.
func (c Certificate) Files(plan.Change) ([]host.File, error) {
	cert, key, err := c.authority().Issue(c.Cert.Leaf, c.Now())
	if err != nil {
		return nil, err
	}
	if len(cert) == 0 || len(key) == 0 {
		return nil, errors.New("an authority issued nothing")
	}
	return []host.File{PKIFile(c.Cert.Key, key), PKIFile(c.Cert.Cert, cert)}, nil
}

// Apply issues a new certificate.
func (c Certificate) Apply(ctx context.Context, w Env, change plan.Change) error {
	return write(ctx, w, c, change)
}
