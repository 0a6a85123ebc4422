package puppetdb

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// HostKeys holds the SSH host keys from a node's ssh fact.
type HostKeys struct {
	Keys []Key
	Age  time.Duration // of the fact, by PuppetDB's clock
}

// Key is a public key in SSH wire format.
type Key struct {
	Type string // ssh-ed25519, …
	Blob []byte
}

// Keys returns the host keys in the node's ssh fact, preferred types first. Malformed and unsupported keys are skipped: a node
// controls its own facts and must not be able to break the import of others.
func (n Node) Keys() []Key {
	raw, ok := n.dig("facts.ssh")
	if !ok {
		return nil
	}
	var fact map[string]json.RawMessage
	if json.Unmarshal(raw, &fact) != nil {
		return nil
	}
	var keys []Key
	for _, kind := range slices.Sorted(maps.Keys(fact)) {
		var one struct{ Key, Type string }
		if json.Unmarshal(fact[kind], &one) != nil {
			continue
		}
		blob, err := base64.StdEncoding.DecodeString(one.Key)
		if t := wireType(blob); err == nil && rank(t) < len(keyTypes) && (one.Type == "" || t == one.Type) {
			keys = append(keys, Key{t, blob})
		}
	}
	slices.SortStableFunc(keys, func(a, b Key) int { return rank(a.Type) - rank(b.Type) })
	return keys
}

// keyTypes lists the supported key types in order of preference. DSA is obsolete.
var keyTypes = [...]string{"ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa"}

// rank returns the preference of a key type. Unsupported types come last.
func rank(keyType string) int {
	if i := slices.Index(keyTypes[:], keyType); i >= 0 {
		return i
	}
	return len(keyTypes)
}

// wireType returns the key type, which is the first string of the wire format.
func wireType(blob []byte) string {
	if len(blob) < 4 {
		return ""
	}
	n := binary.BigEndian.Uint32(blob)
	if n == 0 || n > 64 || uint64(len(blob)) < 4+uint64(n) {
		return ""
	}
	return string(blob[4 : 4+n])
}

// Line formats the key as in known_hosts: type and base64.
func (k Key) Line() string { return k.Type + " " + base64.StdEncoding.EncodeToString(k.Blob) }

// Fingerprint returns the SHA256 fingerprint of a key in the format of Line. Invalid input is returned unchanged.
func Fingerprint(line string) string {
	_, text, _ := strings.Cut(line, " ")
	blob, err := base64.StdEncoding.DecodeString(text)
	if line == "" || err != nil {
		return line
	}
	sum := sha256.Sum256(blob)
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}
