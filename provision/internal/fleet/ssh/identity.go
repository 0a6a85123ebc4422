package ssh

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/droverctl/drover/provision/host"
)

// identities holds the user keys to try at one hop (a target host or a jump host), and notes for the error message
// if none is accepted.
type identities struct {
	signers []ssh.Signer
	asked   int // how many signers were offered to the host
	notes   []string
	agent   net.Conn      // open while authenticating
	wanted  *encryptedKey // an encrypted key that the host would accept
	locked  []string      // encrypted files that were skipped because prompting is not possible
}

// offered wraps the signers to count how many are offered to the host, which x/crypto does not report.
func (i *identities) offered() []ssh.Signer {
	all := make([]ssh.Signer, len(i.signers))
	for n, s := range i.signers {
		ask := func() ssh.PublicKey {
			i.asked = max(i.asked, n+1)
			return s.PublicKey()
		}
		switch s := s.(type) {
		case ssh.MultiAlgorithmSigner:
			all[n] = offeredMulti{s, ask}
		case ssh.AlgorithmSigner:
			all[n] = offeredAlgorithm{s, ask}
		default:
			all[n] = offeredSigner{s, ask}
		}
	}
	return all
}

// Counting wrappers for signers. x/crypto calls PublicKey just before it offers a key. It selects algorithms by the interfaces
// that a signer implements, so each interface needs its own wrapper.
type (
	offeredMulti struct {
		ssh.MultiAlgorithmSigner
		ask func() ssh.PublicKey
	}
	offeredAlgorithm struct {
		ssh.AlgorithmSigner
		ask func() ssh.PublicKey
	}
	offeredSigner struct {
		ssh.Signer
		ask func() ssh.PublicKey
	}
)

func (o offeredMulti) PublicKey() ssh.PublicKey     { return o.ask() }
func (o offeredAlgorithm) PublicKey() ssh.PublicKey { return o.ask() }
func (o offeredSigner) PublicKey() ssh.PublicKey    { return o.ask() }

func (i *identities) close() {
	if i.agent != nil {
		i.agent.Close()
	}
}

func (i *identities) note(format string, args ...any) {
	i.notes = append(i.notes, fmt.Sprintf(format, args...))
}

// findIdentities collects keys in ssh's order: the identity files, then the agent's other keys unless IdentitiesOnly is set. If
// no identity file is configured, the agent's keys come before the default files.
func findIdentities(ctx context.Context, h *hop, o Options) (*identities, error) {
	ids := &identities{}
	held := ids.askAgent(ctx, h.agentSocket)
	var files []ssh.Signer
	for _, f := range h.identities {
		s, err := ids.load(f, held, o)
		if err != nil && f == h.IdentityFile {
			ids.close()
			return nil, &host.AuthError{Host: h.Name, Err: err, Fix: "make the key readable for you, or name another one: ssh { identity_file = … }"}
		}
		if err != nil && (h.explicit || !errors.Is(err, fs.ErrNotExist)) {
			ids.note("%v", err)
		}
		files = append(files, s...)
	}
	var rest []ssh.Signer
	if !h.identitiesOnly {
		rest = held
	}
	if h.explicit {
		ids.signers = distinct(files, rest)
	} else {
		ids.signers = distinct(rest, files)
	}
	return ids, nil
}

// askAgent returns the keys that ssh-agent holds. A failure is only noted, because identity files may still work.
func (i *identities) askAgent(ctx context.Context, socket string) []ssh.Signer {
	if socket == "" || socket == "none" {
		i.note("no ssh-agent")
		return nil
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		i.note("ssh-agent does not answer: %v", err)
		return nil
	}
	i.agent = conn
	if end, ok := ctx.Deadline(); ok { // an agent may hang, or wait for its user
		conn.SetDeadline(end)
	}
	signers, err := agent.NewClient(conn).Signers()
	if err != nil {
		i.note("ssh-agent does not list its keys: %v", err)
		return nil
	}
	i.note("ssh-agent holds %d keys", len(signers))
	return signers
}

// load reads an identity file. For an encrypted key it uses the agent if possible, and otherwise defers decryption
// until a host accepts the key. held lists the agent's keys.
func (i *identities) load(file string, held []ssh.Signer, o Options) ([]ssh.Signer, error) {
	text, err := o.Files.read(file)
	if err != nil {
		return byAgent(file, held, o, fmt.Errorf("identity file: %w", err))
	}
	signer, err := o.Files.parse(file, text)
	var locked *ssh.PassphraseMissingError
	if errors.As(err, &locked) {
		public := locked.PublicKey
		if public == nil {
			public = readPublic(file+".pub", o)
		}
		if s := findSigner(held, public); s != nil {
			return []ssh.Signer{s}, nil
		}
		signer, err = i.encryptedSigner(file, text, public, o), nil
	}
	if err != nil {
		return byAgent(file, held, o, fmt.Errorf("%s is not a readable private key, and ssh-agent does not hold its key: %w", file, err))
	}
	if signer == nil {
		return nil, nil
	}
	signers := []ssh.Signer{signer}
	if cert, ok := readPublic(file+"-cert.pub", o).(*ssh.Certificate); ok {
		if c, err := ssh.NewCertSigner(cert, signer); err == nil {
			signers = []ssh.Signer{c, signer}
		}
	}
	return signers, nil
}

// encryptedSigner returns a signer for an encrypted key that the agent does not hold, or nil if the key cannot be used.
func (i *identities) encryptedSigner(file string, text []byte, public ssh.PublicKey, o Options) ssh.Signer {
	if s := o.Keys.decrypted(file); s != nil {
		return s
	}
	switch {
	case o.Passphrase == nil:
		i.locked = append(i.locked, file)
		i.note("%s is encrypted, ssh-agent does not hold it, and drover cannot prompt for its passphrase", file)
	case public == nil: // an old format that also encrypts the public key
		i.note("%s is encrypted and has no public key file: create it with `ssh-keygen -y -f %s > %s.pub`", file, file, file)
	default:
		return &encryptedKey{public: public, file: file, text: text, wanted: func(s *encryptedKey) { i.wanted = s }}
	}
	return nil
}

// byAgent returns the agent's signer for an identity file without a usable private key, such as a public key or a hardware key.
// It returns err if the agent does not hold the key.
func byAgent(file string, held []ssh.Signer, o Options, err error) ([]ssh.Signer, error) {
	for _, name := range []string{file, file + ".pub"} {
		if s := findSigner(held, readPublic(name, o)); s != nil {
			return []ssh.Signer{s}, nil
		}
	}
	return nil, err
}

// readPublic returns the public key or certificate in a file, or nil if there is none.
func readPublic(file string, o Options) ssh.PublicKey {
	text, err := o.Files.read(file)
	if err != nil {
		return nil
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(text)
	if err != nil {
		return nil
	}
	return key
}

func findSigner(signers []ssh.Signer, key ssh.PublicKey) ssh.Signer {
	for _, s := range signers {
		if key != nil && sameKey(s.PublicKey(), key) {
			return s
		}
	}
	return nil
}

// distinct concatenates the lists, and keeps only the first signer for each public key.
func distinct(lists ...[]ssh.Signer) []ssh.Signer {
	var all []ssh.Signer
	for _, l := range lists {
		for _, s := range l {
			if findSigner(all, s.PublicKey()) == nil {
				all = append(all, s)
			}
		}
	}
	return all
}
