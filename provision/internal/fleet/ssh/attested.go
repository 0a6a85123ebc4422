package ssh

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

// Attestation lists a host's keys according to a source other than known_hosts, such as PuppetDB. It makes a host trusted that
// known_hosts does not list. A key that contradicts it is rejected, even if known_hosts or a @cert-authority accepts that key.
type Attestation struct {
	By   string        // the source, such as "PuppetDB's ssh fact of node-1.example.net"
	Keys [][]byte      // in SSH wire format
	Age  time.Duration // time since the source recorded the keys
	Err  error         // why there are no keys: the query failed, or found no usable record
}

// attested is an Attestation with its keys parsed.
type attested struct {
	Attestation
	keys []ssh.PublicKey
}

// parseAttestation parses the keys. It skips unsupported key types, which cannot be negotiated anyway.
func parseAttestation(a Attestation) attested {
	out := attested{Attestation: a}
	for _, blob := range a.Keys {
		if k, err := ssh.ParsePublicKey(blob); err == nil {
			out.keys = append(out.keys, k)
		}
	}
	if out.Err == nil && out.keys == nil {
		out.Err = errors.New(a.By + " contains no key")
	}
	return out
}

func (a attested) has(key ssh.PublicKey) bool {
	return slices.ContainsFunc(a.keys, func(k ssh.PublicKey) bool { return sameKey(k, key) })
}

// contradicts reports whether the attestation has a different key of the same type.
func (a attested) contradicts(key ssh.PublicKey) bool {
	return !a.has(key) && slices.ContainsFunc(a.keys, func(k ssh.PublicKey) bool { return k.Type() == key.Type() })
}

// missingNote explains why the attestation does not cover a host. It is appended to the error for an unknown host key.
func (a attested) missingNote() string {
	switch {
	case a.By == "":
		return ""
	case a.Err != nil:
		return "; " + a.Err.Error()
	}
	return fmt.Sprintf("; %s, of %s ago, has no key of that type", a.By, age(a.Age))
}

// matchNote returns a suffix for the error about a changed host key, if the new key is the attested one.
func (a attested) matchNote(key ssh.PublicKey) string {
	if !a.has(key) {
		return ""
	}
	return fmt.Sprintf(", which is what %s says, of %s ago", a.By, age(a.Age))
}

// checkAttestation returns an error if the key differs from the attested one. This applies to keys in known_hosts too: one of the two
// keys is stale or belongs to another machine.
func (t *hostKeyVerifier) checkAttestation(key ssh.PublicKey) error {
	if !t.attested.contradicts(key) {
		return nil
	}
	var fingerprints []string
	for _, k := range t.attested.keys {
		fingerprints = append(fingerprints, k.Type()+" "+ssh.FingerprintSHA256(k))
	}
	return t.refuse(fmt.Errorf("its host key DIFFERS from %s, of %s ago: there it is %s, it shows %s %s",
		t.attested.By, age(t.attested.Age), strings.Join(fingerprints, ", "), key.Type(), ssh.FingerprintSHA256(key)),
		"if its keys were regenerated, run `puppet agent -t` there to publish them, then try again; if not, this may be a man-in-the-middle attack: stop here. A pinned key (ssh { host_key }) is not compared")
}

// bareKey returns the key inside a certificate, or the key itself.
func bareKey(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

// age formats the age of an attestation for messages. A negative age is shown as 0s.
func age(d time.Duration) string { return max(d, 0).Round(time.Second).String() }
