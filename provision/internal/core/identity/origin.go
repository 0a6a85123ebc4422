package identity

import (
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/listing"
)

// BackupOrigin says what proves that a backup is the cluster's, or refuses it. Anyone can encrypt a file for the operator,
// and claim the cluster's name and UID in it. Only the private key of a CA proves something.
//
// has is the fingerprint of the CA whose key the backup has, and named one that the operator has given for it, or "". Without
// that, all members among the probed hosts must trust the CA. If there is none, the inventory must name it.
func BackupOrigin(c *inventory.Cluster, seen map[string]probe.Snapshot, has, named string) (string, error) {
	var trust, distrust []string
	for _, name := range slices.Sorted(maps.Keys(seen)) {
		cas := pki.ParseCertificates([]byte(seen[name].Texts[pki.CANamed(pki.ClusterCA).Cert.Path]))
		switch {
		case !HasNote(seen[name]) || len(cas) == 0:
		case slices.ContainsFunc(cas, func(ca *x509.Certificate) bool { return pki.Fingerprint(ca) == has }):
			trust = append(trust, name)
		default:
			distrust = append(distrust, name)
		}
	}
	const forged = "the backup may be forged: "
	const name = "give the fingerprint of the CA of that time with --ca-fingerprint: `drover backup` has printed it, and " +
		"`openssl x509 -noout -fingerprint -sha256` does for the CA in a kubeconfig"
	switch {
	case named == has:
		return "its CA is the one that you have named", nil
	case named != "":
		return "", errors.New(forged + "its CA has another fingerprint than --ca-fingerprint")
	case distrust != nil:
		return "", diag.WithFix(fmt.Errorf(forged+"its CA is not trusted by %s", listing.Short(distrust, 3)), "if the CAs were rotated since, or while such a host was off, "+name)
	case trust != nil:
		return "its CA is trusted by " + listing.Short(trust, 3), nil
	case c.CAFingerprint == has:
		return "its CA is the one that the inventory names", nil
	case c.CAFingerprint != "":
		return "", diag.WithFix(errors.New(forged+"its CA has another fingerprint than ca_fingerprint in the inventory"), "if the CAs were rotated between the two, "+name)
	}
	return "", diag.WithFix(errors.New("whose the backup is cannot be told: no host of the cluster was reached, and the inventory has no ca_fingerprint"), name)
}
