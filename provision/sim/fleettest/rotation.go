package fleettest

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// This file simulates what a rotation of keys needs.

// servingTLS returns the TLS settings of a master's API server or etcd. They are read again only after that unit was
// started. cert and ca name files in the PKI directory.
func (h *Host) servingTLS(cert, ca string) func(*tls.ClientHelloInfo) (*tls.Config, error) {
	starts := &h.apiStarts
	if cert != "apiserver" {
		starts = &h.etcdStarts
	}
	var mu sync.Mutex
	var config *tls.Config
	var readAt int64
	return func(*tls.ClientHelloInfo) (*tls.Config, error) {
		mu.Lock()
		defer mu.Unlock()
		now := starts.Load()
		if config != nil && now == readAt {
			return config, nil
		}
		files := h.Machine.State().Files
		text := func(name string) []byte { return []byte(files[manifests.PKIDir+"/"+name].Content) }
		pair, err := tls.X509KeyPair(text(cert+".crt"), text(cert+".key"))
		if err != nil {
			return nil, fmt.Errorf("fleettest: %s on %s: %w", cert, h.Name, err)
		}
		clients := x509.NewCertPool()
		clients.AppendCertsFromPEM(text(ca))
		readAt, config = now, &tls.Config{
			Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert,
			MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
		}
		return config, nil
	}
}

// relink simulates linking a kubelet's two certificates into place.
func relink(s *hosttest.State, c hosttest.Call) host.Result {
	if len(c.Argv) != 5 {
		return notSimulated(c)
	}
	for i, name := range c.Argv[3:] {
		s.Files[name] = link(s, c.Argv[1+i])
	}
	return host.Result{}
}

// firstCertificate simulates printing the certificate that a link leads to.
func firstCertificate(s *hosttest.State, c hosttest.Call) host.Result {
	text, there := certificates(s, c.Argv[1])
	if !there {
		return host.Result{Exit: 2}
	}
	return host.Result{Stdout: []byte(text)}
}

// certificates simulates pki.PrintCertificates for a file, or a link to one.
func certificates(s *hosttest.State, name string) (text string, there bool) {
	f, there := s.Files[cmp.Or(s.Files[name].Target, name)]
	for block, rest := pem.Decode([]byte(f.Content)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			text += string(pem.EncodeToMemory(block))
		} else {
			text += pki.KeyMark + "\n"
		}
	}
	return text, there
}

// storedSecrets returns what etcd has below dir: one Secret, encrypted with the first key of the master.
func (h *Host) storedSecrets(dir string) []*mvccpb.KeyValue {
	if dir != "/registry/secrets/" {
		return nil
	}
	key := regexp.MustCompile(`key\d+`).FindString(h.Machine.State().Files[manifests.EncryptionPath].Content)
	return []*mvccpb.KeyValue{{Key: []byte(dir + "kube-system/one"), Value: []byte("k8s:enc:secretbox:v1:" + key + ":")}}
}
