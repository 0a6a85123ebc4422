package host

import (
	"crypto/sha256"
	"encoding/hex"
)

// Digest returns the digest of a content as plans and probes write it: "sha256:" and 64 hexadecimal digits.
func Digest(content []byte) string {
	sum := sha256.Sum256(content)
	return "sha256:" + hex.EncodeToString(sum[:])
}
