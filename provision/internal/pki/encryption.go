package pki

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"

	"sigs.k8s.io/yaml"
)

// EncryptionKeySize is the size of a secretbox key in bytes.
const EncryptionKeySize = 32

// EncryptionKey encrypts Secrets in etcd. All masters of a cluster have the same key. Like Key, it never
// appears in output. The field is a *string because fmt prints that as an address, whereas a mismatched verb
// makes fmt dereference a pointer to an array.
type EncryptionKey struct{ text *string } // base64

// NewEncryptionKey creates a key.
func NewEncryptionKey() (EncryptionKey, error) {
	b := make([]byte, EncryptionKeySize)
	if _, err := rand.Read(b); err != nil {
		return EncryptionKey{}, fmt.Errorf("pki: make an encryption key: %w", err)
	}
	text := base64.StdEncoding.EncodeToString(b)
	return EncryptionKey{&text}, nil
}

func (k EncryptionKey) String() string { return "(encryption key)" }

// Format handles all verbs like String.
func (k EncryptionKey) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, k.String()) }

// MarshalText returns the same placeholder as String, so that JSON output never contains the key.
func (k EncryptionKey) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// EncryptionConfig returns the API server's encryption configuration, which is secret. Secrets are
// encrypted with secretbox (XSalsa20 and Poly1305). According to the Kubernetes documentation,
// aescbc is weak because of its padding oracle, and aesgcm is unsafe without a rotation every
// 200,000 writes. The CIS benchmark (1.2.28) accepts secretbox. identity comes last, so that data
// from before the encryption can be read.
func EncryptionConfig(k EncryptionKey) ([]byte, error) {
	if k.text == nil {
		return nil, errors.New("pki: encryption configuration: no key")
	}
	type object = map[string]any
	return yaml.Marshal(object{
		"apiVersion": "apiserver.config.k8s.io/v1",
		"kind":       "EncryptionConfiguration",
		"resources": []object{{
			"resources": []string{"secrets"},
			"providers": []object{
				{"secretbox": object{"keys": []object{{"name": "key1", "secret": *k.text}}}},
				{"identity": object{}},
			},
		}},
	})
}
