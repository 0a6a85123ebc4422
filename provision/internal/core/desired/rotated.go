package desired

import (
	"context"
	_ "embed"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/internal/pki/trust"
	"github.com/droverctl/drover/provision/plan"
)

// This file has what hosts need in addition from the first rotation of the CAs on.

// rotatedCAs reports whether a rotation of the CAs has ever begun.
func (b *builder) rotatedCAs() bool { return b.Bundle.Rotations().Of(trust.CA).Number > 0 }

// rotatedInputs returns files of the bundle as further inputs of a unit, once a rotation has changed them.
func (b *builder) rotatedInputs(h inventory.Host, files ...pki.File) (items []plan.Item) {
	for _, f := range files {
		if b.Bundle.Rotations().Version(f.Path) > 0 {
			items = append(items, b.sharedItem(h, f))
		}
	}
	return items
}

// KubeletIssuerPath has the key ID of the CA from which a rotation has last given a kubelet its certificates.
const KubeletIssuerPath = manifests.KubeletPKIDir + "/issuer.drover"

// KubeletCertificates returns the paths of a kubelet's serving and client certificates.
func KubeletCertificates() []string { return []string{kubeletServerCert, kubeletClientCert} }

// ReissueID returns the ID of the step that gives a kubelet certificates of a new CA.
func ReissueID(hostname string) plan.ID { return plan.NewID(hostname, "kubelet", "certificates") }

// relinkScript links new credentials to the names that the kubelet reads.
//
//go:embed relink.sh
var relinkScript host.Code

// reissue returns the step that gives a kubelet certificates of the CA that signs now. The kubelet and kube-proxy have
// it as an input. There is none while the cluster has its first CA.
func (b *builder) reissue(h inventory.Host) []resource.Step {
	if !b.rotatedCAs() {
		return nil
	}
	issuer := b.Bundle.Authority(pki.ClusterCA).Describe().KeyID
	if issuer == b.Bundle.UID() {
		return nil
	}
	needs := []plan.ID{joinID(h)}
	for _, m := range b.hosts(b.Cluster.KubeMasters) { // none may renew these certificates with the old CA afterwards
		needs = append(needs, resource.UnitID(m.Name, manifests.ControllerManagerUnit))
	}
	return []resource.Step{{
		ID: ReissueID(h.Name), Needs: needs, Want: plan.State{"issuer": issuer}, Reads: probe.Scope{Paths: []string{KubeletIssuerPath}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			text, noted := seen.Hosts[h.Name].Texts[KubeletIssuerPath]
			if !noted {
				return nil, nil
			}
			return plan.State{"issuer": strings.TrimSpace(text)}, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			files, err := b.credentials(h)
			if err != nil {
				return err
			}
			out, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			server, client := files[1], files[2] // the kubeconfig stays
			if err := out.WriteFiles(ctx, []host.File{server, client}); err != nil {
				return err
			}
			args := append([]string{server.Path, client.Path}, KubeletCertificates()...)
			if _, err := out.Run(ctx, host.Shell("drover-relink", relinkScript, args...)); err != nil {
				return err
			}
			return w.WriteLast(ctx, out, host.File{Path: KubeletIssuerPath, Content: []byte(issuer + "\n"), FileMeta: host.FileMeta{Mode: 0o644}})
		},
	}}
}
