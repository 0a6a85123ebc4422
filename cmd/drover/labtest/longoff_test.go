package labtest

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// The advice of status brings back machines whose certificates or tokens have expired, whatever the login shell.
func TestLongOffAndLoginShells(t *testing.T) {
	const master, node = "kube-master-1", "kube-node-1"
	c := begin(t, accidentLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	c.loginShell(t, master, "tcsh")
	c.loginShell(t, node, "fish")
	c.bootstrap(t)
	t.Run("off for 400 days", func(t *testing.T) {
		c.ageCertificates(t, 400)
		c.Must(t, "power", "kill", master, node)
		c.switchOn(t, master, node)
		labkit.Await(t, 3*time.Minute, "the master to renew its own certificates", func() error {
			if r := c.tryKubectl(t, "", "get", "--raw=/readyz"); r.Code != 0 {
				return errors.New(r.Stderr)
			}
			return nil
		})
		const cause = master + ", " + node + ": the certificate kubelet-client has expired"
		if problems := c.problems(t); len(problems) == 0 || !strings.HasPrefix(problems[0], cause) {
			t.Errorf("the cause is not first: %q", problems)
		}
		c.tells(t, "status", 2, "the first to end is kubelet-", "which expired on")
		c.tells(t, "certs", 2, "kubelet-client has expired: `drover apply` renews it")
		if ran := c.follow(t, operator{}); !slices.Equal(ran, []string{"drover apply"}) {
			t.Errorf("it took %q", ran)
		}
		c.tells(t, "certs", 0)
	})
	for _, shell := range []string{"fish", "tcsh", "zsh", "dash", "bash"} {
		t.Run(shell, func(t *testing.T) {
			c.loginShell(t, node, shell)
			c.sshAnyShell(t, node, "truncate -s -50 /var/lib/kubelet/pki/kubelet-client-current.pem") // the end of its key
			if r := c.apply(t); !strings.Contains(r.Stdout, "kubelet-client is without its key") {
				t.Error(r)
			}
			c.sshAnyShell(t, node, "grep -q 'END.*KEY' /var/lib/kubelet/pki/kubelet-client-current.pem")
		})
	}
	// The lab cannot move a clock, so only the file of the token is old.
	t.Run("suspended for two days", func(t *testing.T) {
		c.sshAnyShell(t, node, "touch -d '2 days ago' /etc/cni/net.d/calico-kubeconfig")
		c.follow(t, operator{supplies: func(t *testing.T, problem string) bool {
			_, args, said := strings.Cut(problem, "has expired, so no new pod starts; fix: run `kubectl ")
			if said {
				c.kubectl(t, strings.Fields(strings.TrimSuffix(args, "`"))...)
				c.kubectl(t, "-n", "kube-system", "rollout", "status", "daemonset/calico-node", "--timeout=120s", "--request-timeout=130s")
			}
			return said
		}})
	})
}

// ageCertificates stops the controller of a cluster with one master, and signs all leaf certificates again with dates
// that are so many days earlier.
func (c *cluster) ageCertificates(t *testing.T, days int) {
	t.Helper()
	listed, texts := c.certificates(t), map[string]string{} // by host and path
	scripts := map[string]string{loopsMaster: "systemctl stop drover-controller\n"}
	for _, h := range c.hosts() {
		const read = `for f in $(find /etc/kubernetes/pki /var/lib/kubelet/pki -name '*.crt' -o -name '*ca.key' -o -name '*.pem'); do echo "@$f"; cat $f; done`
		for text := range strings.SplitSeq(c.sshAnyShell(t, h, read), "@") {
			name, content, _ := strings.Cut(text, "\n")
			texts[h+name] = content
		}
	}
	for _, l := range listed {
		cert := parsed(t, texts[l.Host+l.Path], x509.ParseCertificate)
		if cert.IsCA {
			continue
		}
		ca := path.Join(loopsMaster, "etc/kubernetes/pki", map[string]string{"kubernetes": "ca", "etcd-ca": "etcd/ca", "front-proxy-ca": "front-proxy-ca"}[cert.Issuer.CommonName])
		cert.NotBefore, cert.NotAfter = cert.NotBefore.AddDate(0, 0, -days), cert.NotAfter.AddDate(0, 0, -days)
		der, err := x509.CreateCertificate(rand.Reader, cert, parsed(t, texts[ca+".crt"], x509.ParseCertificate), cert.PublicKey, parsed(t, texts[ca+".key"], anyKey))
		if err != nil {
			t.Fatal(err)
		}
		_, key := pem.Decode([]byte(texts[l.Host+l.Path]))
		text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key...)
		scripts[l.Host] += fmt.Sprintf("printf %%s %s >%s\n", quote(string(text)), l.Path)
	}
	for h, script := range scripts {
		c.sshAnyShell(t, h, "set -e\n"+script)
	}
}
