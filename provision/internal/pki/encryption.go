package pki

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"reflect"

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
	return EncryptionConfigOf([]NamedKey{{"key1", k}})
}

// NamedKey is a key of the encryption configuration.
type NamedKey struct {
	Name string
	Key  EncryptionKey
}

// EncryptedWith returns how a value in etcd begins that the key with that name has encrypted.
func EncryptedWith(name string) []byte { return []byte("k8s:enc:secretbox:v1:" + name + ":") }

// ParseEncryptionConfig returns the keys of a configuration. It refuses one with more than EncryptionConfigOf writes.
// Its errors contain nothing of the text.
func ParseEncryptionConfig(text []byte) ([]NamedKey, error) {
	foreign := errors.New("pki: the encryption configuration is not as drover writes it")
	var config struct {
		Resources []struct {
			Providers []struct {
				Secretbox struct {
					Keys []struct{ Name, Secret string }
				}
			}
		}
	}
	if yaml.Unmarshal(text, &config) != nil || len(config.Resources) == 0 || len(config.Resources[0].Providers) == 0 {
		return nil, foreign
	}
	var keys []NamedKey
	for _, k := range config.Resources[0].Providers[0].Secretbox.Keys {
		keys = append(keys, NamedKey{k.Name, EncryptionKey{&k.Secret}})
	}
	again, err := EncryptionConfigOf(keys)
	var have, want any
	if err != nil || yaml.Unmarshal(text, &have) != nil || yaml.Unmarshal(again, &want) != nil || !reflect.DeepEqual(have, want) {
		return nil, foreign
	}
	return keys, nil
}

// EncryptionConfigOf is like EncryptionConfig, with several keys. The first one encrypts.
func EncryptionConfigOf(keys []NamedKey) ([]byte, error) {
	type object = map[string]any
	var list []object
	for _, k := range keys {
		if k.Key.text == nil {
			return nil, errors.New("pki: encryption configuration: no key")
		}
		list = append(list, object{"name": k.Name, "secret": *k.Key.text})
	}
	return yaml.Marshal(object{
		"apiVersion": "apiserver.config.k8s.io/v1",
		"kind":       "EncryptionConfiguration",
		"resources": []object{{
			"resources": []string{"secrets"},
			"providers": []object{
				{"secretbox": object{"keys": list}},
				{"identity": object{}},
			},
		}},
	})
}
