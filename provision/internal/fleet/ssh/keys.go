package ssh

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"sync"

	"golang.org/x/crypto/ssh"
)

// Keys caches decrypted identity files for all hosts of a run, so that each passphrase is prompted for once and the slow
// decryption happens once. The zero value is ready to use.
type Keys struct {
	mu    sync.Mutex
	files map[string]*encryptedFile
}

// encryptedFile is the decryption state of an identity file.
type encryptedFile struct {
	asking sync.Mutex // held during the prompt; other callers reuse its result

	mu     sync.Mutex
	signer ssh.Signer
	err    error // why decryption failed
}

func (k *Keys) file(name string) *encryptedFile {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.files == nil {
		k.files = map[string]*encryptedFile{}
	}
	if k.files[name] == nil {
		k.files[name] = &encryptedFile{}
	}
	return k.files[name]
}

// decrypted returns the decrypted key of a file, or nil. It does not wait for a prompt in progress.
func (k *Keys) decrypted(name string) ssh.Signer {
	f := k.file(name)
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.signer
}

// maxPassphraseAttempts is the number of prompts per key, as in ssh.
const maxPassphraseAttempts = 3

// decrypt prompts for a key's passphrase and decrypts the key, unless that has been tried already.
func (k *Keys) decrypt(ctx context.Context, key *encryptedKey, ask func(context.Context, string) ([]byte, error)) error {
	f := k.file(key.file)
	f.asking.Lock()
	defer f.asking.Unlock()
	if f.signer != nil || f.err != nil {
		return f.err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	signer, err := key.decrypt(ctx, ask)
	f.mu.Lock()
	defer f.mu.Unlock()
	// A failure is cached, unless the caller was canceled: then the next caller may prompt again.
	if f.signer = signer; ctx.Err() == nil {
		f.err = err
	}
	return err
}

// encryptedKey stands in for a key that is still encrypted. When a host accepts the key, signing calls wanted and fails. The
// prompt then happens outside the handshake, which could time out while the operator types.
type encryptedKey struct {
	public ssh.PublicKey
	file   string
	text   []byte
	wanted func(*encryptedKey)
}

// errLocked aborts the handshake when a host accepts a key that is still encrypted.
var errLocked = errors.New("its passphrase was not asked for yet")

// PublicKey returns the key to offer to the host.
func (s *encryptedKey) PublicKey() ssh.PublicKey { return s.public }

// Sign always fails, like SignWithAlgorithm.
func (s *encryptedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return s.SignWithAlgorithm(rand, data, "")
}

// SignWithAlgorithm reports through wanted that the host has accepted the key, and returns errLocked.
func (s *encryptedKey) SignWithAlgorithm(io.Reader, []byte, string) (*ssh.Signature, error) {
	s.wanted(s)
	return nil, errLocked
}

func (s *encryptedKey) decrypt(ctx context.Context, ask func(context.Context, string) ([]byte, error)) (ssh.Signer, error) {
	for range maxPassphraseAttempts {
		phrase, err := ask(ctx, s.file)
		if err != nil {
			return nil, fmt.Errorf("the passphrase of %s: %w", s.file, err)
		}
		signer, err := ssh.ParsePrivateKeyWithPassphrase(s.text, phrase)
		if err == nil {
			return signer, nil
		}
		if len(phrase) > 0 && !errors.Is(err, x509.IncorrectPasswordError) {
			return nil, fmt.Errorf("opening %s: %w", s.file, err)
		}
	}
	return nil, fmt.Errorf("opening %s: %d passphrases were wrong", s.file, maxPassphraseAttempts)
}
