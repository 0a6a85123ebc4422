package labtest

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

const loopsMaster = "kube-master-1"

// masterUnits are those that use a master's certificates.
const masterUnits = "etcd kube-apiserver kube-controller-manager kube-scheduler kube-proxy"

// The controller takes a snapshot when the newest is old, and delivers a backup of it outside its own sandbox.
func TestSnapshotsByTheTimer(t *testing.T) {
	c := shared(t)
	const kept = "/var/lib/drover/etcd-snapshots"
	// File systems of their own: the timer leaves 15 % of a disk free, which the disk of this machine may not have.
	// The controller is stopped first: with its former settings, it would take the snapshot that is due and deliver nothing.
	c.ssh(t, loopsMaster, "set -e; systemctl stop drover-controller; for d in /srv/backup "+kept+"; do mkdir -p $d; mount -t tmpfs -o size=1g,mode=700 tmpfs $d; done; touch "+kept+"/etcd-20200101T000000.000Z.db")
	was, s := c.shape, c.shape
	recipient, identity := operatorKey(t)
	s.Snapshots = `snapshot_directory = "/srv/backup"
snapshot_command = ["/bin/sh", "-c", "cp \"$0\" \"$HOME/handed 100%.age\""]
backup_recipients = ["ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINI45DD7cPvqyWHfHMSWZu7vQk/dusUVlo2YYnbB2snQ alice", "` + recipient + `"]`
	c.set(t, s)
	defer func() {
		c.set(t, was)
		if r := c.drover(t, "plan"); !strings.Contains(r.Stdout+r.Stderr, "has some: they stay") {
			t.Errorf("the recipients do not stay without a waiver: %s", r)
		}
		c.writeInventory(t, read(t, c.path())+"protections {\nwaive \"plain-snapshots\" { reason = \"the test has ended\" }\n}\n")
		c.apply(t)
		c.set(t, was)
		c.ssh(t, loopsMaster, "umount /srv/backup "+kept+" && rm -rf /srv/backup /root/handed*.age "+kept)
	}()
	c.apply(t)
	c.awaitEvent(t, "EtcdSnapshotTaken")
	c.ssh(t, loopsMaster, `set -ex; new=$(ls `+kept+`/etcd-* | tail -n 1)
/opt/drover/etcd/current/etcdutl snapshot status "$new"
new=${new##*/}; new=`+kept+`/backup/${new%.db}.tar.age
cmp "$new" /srv/backup/`+c.Name+`-*/"${new##*/}"
cmp "$new" "/root/handed 100%.age"
[ "$(stat -c %a /srv/backup/*/*)" = 600 ]`)
	delivered, err := base64.StdEncoding.DecodeString(c.ssh(t, loopsMaster, "base64 -w0 /srv/backup/*/*"))
	if err != nil {
		t.Fatal(err)
	}
	c.verifyBackup(t, privateFile(t, delivered), identity)
	if r := c.drover(t, "status"); !strings.Contains(r.Stdout, " old: "+loopsMaster+":"+kept+"/etcd-") || strings.Contains(r.Stdout, "etcd-2020") {
		t.Errorf("status does not show the new snapshot: %s", r)
	}
}

// A master renews its certificates without drover, and drover then finds nothing to do.
func TestMastersRenewTheirCertificates(t *testing.T) {
	c := shared(t)
	t.Run("in time", func(t *testing.T) {
		c.endCertificates(t, time.Now().Add(45*24*time.Hour))
		c.renewsUnseen(t, func() {})
		if holder := c.kubectl(t, "-n", "kube-system", "get", "lease", "drover-certificates", "-o", "jsonpath={.spec.holderIdentity}"); holder != loopsMaster {
			t.Errorf("the turn was that of %q", holder)
		}
		c.kubectl(t, "-n", "kube-system", "delete", "lease", "drover-certificates")
		c.awaitEvent(t, "CertificatesRenewed")
	})
}

// Masters also renew certificates that have expired, and running programs take the new ones.
func TestMastersRenewLateCertificates(t *testing.T) {
	c := shared(t)
	t.Run("after their end, while the API is down", func(t *testing.T) {
		c.endCertificates(t, time.Now().Add(-time.Minute))
		c.ssh(t, loopsMaster, "systemctl kill --signal=KILL "+masterUnits)
		if r := c.drover(t, "certs"); r.Code != 2 || !strings.Contains(r.Stdout, "apiserver is not valid now") || c.writesAndLogs(t) == nil {
			t.Errorf("the cluster works, or certs does not say why not: %s", r)
		}
		c.ssh(t, loopsMaster, "systemctl start drover-controller")
		labkit.Await(t, 7*time.Minute, "a write and logs", func() error { return c.writesAndLogs(t) })
	})
	t.Run("programs use the new ones", func(t *testing.T) {
		end := time.Now().Add(7 * time.Minute) // client-go reads its files every five minutes
		c.endCertificates(t, end)
		c.ssh(t, loopsMaster, "systemctl kill --signal=KILL "+masterUnits)
		labkit.Await(t, time.Minute, "a write and logs", func() error { return c.writesAndLogs(t) })
		labkit.Await(t, time.Minute, "all units", func() error {
			_, err := c.try(t.Context(), loopsMaster, "for u in "+masterUnits+"; do systemctl is-active $u || exit; done")
			return err
		})
		c.renewsUnseen(t, func() {
			cut := false // the API server closes its connections to kubelets once, when it finds its new certificate
			for tick := time.Tick(2 * time.Second); time.Since(end) < 40*time.Second; <-tick {
				if err := c.writesAndLogs(t); err != nil {
					if cut || !strings.Contains(err.Error(), ":10250: use of closed network connection") {
						t.Fatal(err)
					}
					cut = true
				}
			}
		})
		c.ssh(t, loopsMaster, "systemctl restart etcd") // the API server connects anew
		labkit.Await(t, time.Minute, "a write and logs", func() error { return c.writesAndLogs(t) })
		if log := c.ssh(t, loopsMaster, fmt.Sprintf("journalctl -q --since=@%d | grep -E 'certificate has expired|Unauthorized|bad certificate' || :", end.Unix())); log != "" {
			t.Error(log)
		}
	})
	t.Run("a kubelet gets new ones as certs says", func(t *testing.T) {
		c.ssh(t, "kube-node-1", "cd /var/lib/kubelet/pki; : >kubelet-client-current.pem")
		c.apply(t)
		if r := c.drover(t, "certs"); r.Code != 0 {
			t.Error(r)
		}
	})
}

// renewsUnseen starts the controller and waits until all certificates are new. After then has run, no other unit
// may have been restarted, and drover must have nothing to do.
func (c *cluster) renewsUnseen(t *testing.T, then func()) {
	t.Helper()
	const starts = "systemctl show -P InvocationID " + masterUnits
	before := c.ssh(t, loopsMaster, starts)
	c.ssh(t, loopsMaster, "systemctl start drover-controller")
	labkit.Await(t, 30*time.Second, "the renewal", func() error {
		for _, cert := range c.certificates(t) {
			want := "controller"
			switch {
			case path.Base(cert.Name) == "ca" || strings.HasSuffix(cert.Name, "-ca"):
				want = "nothing"
			case strings.HasPrefix(cert.Name, "kubelet-"):
				want = "kubelet"
			}
			if cert.DaysLeft < 360 || cert.RenewedBy != want {
				return fmt.Errorf("%+v, want it new and renewed by %s", cert, want)
			}
		}
		return nil
	})
	then()
	if r := c.drover(t, "check"); r.Code != 0 {
		t.Error(r)
	}
	if r := c.apply(t); !strings.Contains(r.Stdout, "nothing to do") {
		t.Error(r)
	}
	if after := c.ssh(t, loopsMaster, starts); after != before {
		t.Errorf("of %s, one was restarted:\n%s\n\n%s", masterUnits, before, after)
	}
	r := c.drover(t, "certs")
	if t.Log(r.Stdout); r.Code != 0 {
		t.Error(r)
	}
}

type listedCertificate struct {
	Host, Name, Path string
	DaysLeft         int    `json:"days_left"`
	RenewedBy        string `json:"renewed_by"`
}

func (c *cluster) certificates(t *testing.T) []listedCertificate {
	t.Helper()
	var out struct{ Certificates []listedCertificate }
	r := c.drover(t, "certs", "-o", "json")
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil || len(out.Certificates) == 0 {
		t.Fatalf("%v: %s", err, r)
	}
	return out.Certificates
}

// endCertificates stops the master's controller, and gives each certificate that it renews another end.
func (c *cluster) endCertificates(t *testing.T, end time.Time) {
	t.Helper()
	texts := map[string]string{}
	for text := range strings.SplitSeq(c.ssh(t, loopsMaster, `cd /etc/kubernetes/pki; for f in *.crt etcd/*.crt *ca.key etcd/ca.key; do echo "@$PWD/$f"; cat $f; done`), "@") {
		name, content, _ := strings.Cut(text, "\n")
		texts[name] = content
	}
	script := "set -e\nsystemctl stop drover-controller\n"
	for _, listed := range c.certificates(t) {
		if listed.RenewedBy != "controller" {
			continue
		}
		cert := parsed(t, texts[listed.Path], x509.ParseCertificate)
		ca := "/etc/kubernetes/pki/" + map[string]string{"kubernetes": "ca", "etcd-ca": "etcd/ca", "front-proxy-ca": "front-proxy-ca"}[cert.Issuer.CommonName]
		cert.NotAfter = end
		der, err := x509.CreateCertificate(rand.Reader, cert, parsed(t, texts[ca+".crt"], x509.ParseCertificate), cert.PublicKey, parsed(t, texts[ca+".key"], anyKey))
		if err != nil {
			t.Fatal(err)
		}
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		script += fmt.Sprintf("cp -p %[1]s %[1]s.new; printf %%s %[2]s >%[1]s.new; mv %[1]s.new %[1]s\n", listed.Path, quote(string(text)))
	}
	if n := strings.Count(script, "; mv "); n < 10 {
		t.Fatalf("the controller renews only %d certificates", n)
	}
	c.ssh(t, loopsMaster, script)
}

// writesAndLogs makes the API server use etcd and a kubelet.
func (c *cluster) writesAndLogs(t *testing.T) error {
	for _, args := range [][]string{
		{"create", "configmap", "renewal"}, {"delete", "configmap", "renewal"},
		{"-n", "kube-system", "logs", "--tail=1", "daemonset/calico-node"},
	} {
		if r := c.tryKubectl(t, "", args...); r.Code != 0 && !strings.Contains(r.Stderr, "already exists") {
			return errors.New(r.String())
		}
	}
	return nil
}

// awaitEvent waits until the master's Node has an Event with a reason.
func (c *cluster) awaitEvent(t *testing.T, reason string) {
	t.Helper()
	labkit.Await(t, 90*time.Second, "the Event "+reason, func() error {
		if c.kubectl(t, "get", "events", "-o", "name", "--field-selector=involvedObject.name="+loopsMaster+",reason="+reason) == "" {
			return errors.New(c.ssh(t, loopsMaster, "journalctl -q -n 20 -u drover-controller -u drover-snapshot"))
		}
		return nil
	})
}
