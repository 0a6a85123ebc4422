package kubeconfigfile_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/droverctl/drover/cmd/internal/kubeconfigfile"
)

// authority is a cluster's CA.
type authority struct {
	key  crypto.Signer
	cert *x509.Certificate
}

func newKey(t *testing.T) crypto.Signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// newAuthority makes a CA; with a key that a former one had, it is that one renewed.
func newAuthority(t *testing.T, key crypto.Signer) authority {
	t.Helper()
	a := authority{key: key, cert: &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: "kubernetes"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}}
	a.cert = a.sign(t, a.cert, key)
	return a
}

func (a authority) sign(t *testing.T, template *x509.Certificate, key crypto.Signer) *x509.Certificate {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

func text(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})
}

// login makes a new certificate of the CA, and of it a login.
func (a authority) login(t *testing.T, name, server string) kubeconfigfile.Login {
	t.Helper()
	cert := a.sign(t, &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), NotAfter: time.Now().Add(time.Hour)}, newKey(t))
	config := api.NewConfig()
	config.Clusters["any"] = &api.Cluster{Server: server, CertificateAuthorityData: text(a.cert)}
	config.AuthInfos["any"] = &api.AuthInfo{ClientCertificateData: text(cert), ClientKeyData: []byte("a key")}
	content, err := clientcmd.Write(*config)
	if err != nil {
		t.Fatal(err)
	}
	l, err := kubeconfigfile.NewLogin(name, content)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func merge(t *testing.T, f kubeconfigfile.File, l kubeconfigfile.Login) kubeconfigfile.Outcome {
	t.Helper()
	out, err := f.Merge(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func load(t *testing.T, path string) *api.Config {
	t.Helper()
	c, err := clientcmd.LoadFromFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

const others = `apiVersion: v1
kind: Config
current-context: work
clusters:
- name: work
  cluster:
    server: https://work.example
    certificate-authority: pki/ca.crt
    extensions: [{name: note, extension: {of: mine}}]
users:
- name: me
  user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: login, interactiveMode: Never}}
contexts:
- name: work
  context: {cluster: work, user: me, namespace: web}
`

// What others have in the file stays, and a link to it stays a link.
func TestMergeKeepsWhatIsThere(t *testing.T) {
	dir := t.TempDir()
	path, link := filepath.Join(dir, "real"), filepath.Join(dir, "config")
	write(t, path, others)
	if err := os.Symlink("real", link); err != nil {
		t.Fatal(err)
	}
	before := load(t, path)
	a := newAuthority(t, newKey(t))
	if out := merge(t, kubeconfigfile.File{Path: link}, a.login(t, "prod", "https://one")); out.Renewed || out.Current {
		t.Errorf("%+v", out)
	}
	after := load(t, path)
	if after.CurrentContext != "work" || after.Contexts["prod"].Cluster != "prod" || after.Contexts["prod"].AuthInfo != "prod" {
		t.Errorf("the current context is %q, and the new one %+v", after.CurrentContext, after.Contexts["prod"])
	}
	for _, was := range []struct{ before, after any }{
		{before.Clusters["work"], after.Clusters["work"]},
		{before.AuthInfos["me"], after.AuthInfos["me"]},
		{before.Contexts["work"], after.Contexts["work"]},
	} {
		if !reflect.DeepEqual(was.before, was.after) {
			t.Errorf("it was %v, and is %v", was.before, was.after)
		}
	}
	if info, err := os.Lstat(link); err != nil || info.Mode().Type() != os.ModeSymlink {
		t.Errorf("the link is none any more: %v, %v", info, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others may read it: %v, %v", info, err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 2 {
		t.Errorf("something is left beside it: %v, %v", left, err)
	}
}

// A login is renewed in its place, also after the CA was renewed; what the user added stays.
func TestMergeRenews(t *testing.T) {
	f := kubeconfigfile.File{Path: filepath.Join(t.TempDir(), "new", "config")}
	key := newKey(t)
	if out := merge(t, f, newAuthority(t, key).login(t, "prod", "https://one")); out.Renewed || !out.Current {
		t.Errorf("%+v", out)
	}
	first := load(t, f.Path)
	first.Contexts["prod"].Namespace = "web"
	if err := clientcmd.WriteToFile(*first, f.Path); err != nil {
		t.Fatal(err)
	}
	if out := merge(t, f, newAuthority(t, key).login(t, "prod", "https://two")); !out.Renewed || out.Current {
		t.Errorf("%+v", out)
	}
	second := load(t, f.Path)
	if string(second.AuthInfos["prod"].ClientCertificateData) == string(first.AuthInfos["prod"].ClientCertificateData) ||
		string(second.Clusters["prod"].CertificateAuthorityData) == string(first.Clusters["prod"].CertificateAuthorityData) ||
		second.Clusters["prod"].Server != "https://two" || second.Contexts["prod"].Namespace != "web" {
		t.Errorf("it is %+v", second)
	}
	second.Clusters["prod"].Server, second.Clusters["prod"].TLSServerName = "https://localhost:1", "one"
	if err := clientcmd.WriteToFile(*second, f.Path); err != nil {
		t.Fatal(err)
	}
	merge(t, f, newAuthority(t, key).login(t, "prod", "https://two"))
	if c := load(t, f.Path).Clusters["prod"]; c.Server != "https://localhost:1" {
		t.Errorf("the way through a tunnel is lost: %s", c.Server)
	}
}

// What belongs to another cluster, or may, is refused, and the file stays as it is.
func TestMergeRefuses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	f := kubeconfigfile.File{Path: path}
	merge(t, f, newAuthority(t, newKey(t)).login(t, "prod", "https://one"))
	former, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, content string
		kinds         string // of conflicts
		words         string
	}{
		{"prod", string(former), "cluster user", `its cluster "prod" has another CA, and its user "prod" has a certificate of another CA`},
		{"work", others, "cluster context", "ca.crt: no such file"},
		{"me", others, "user", "its certificate is not known (there is none)"},
		{"prod", "clusterz: []\n", "", `unknown field "clusterz"`},
		{"prod", "clusters: 7\n", "", "is not a kubeconfig that can be added to"},
	} {
		write(t, path, c.content)
		_, err := f.Merge(t.Context(), newAuthority(t, newKey(t)).login(t, c.name, "https://two"))
		var kinds []string
		if conflict := (*kubeconfigfile.ConflictError)(nil); errors.As(err, &conflict) {
			for _, one := range conflict.Conflicts {
				kinds = append(kinds, one.Kind)
			}
		}
		if err == nil || strings.Join(kinds, " ") != c.kinds || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: conflicts of %v, %v", c.name, kinds, err)
		}
		if now, err := os.ReadFile(path); err != nil || string(now) != c.content {
			t.Errorf("%s: the file was changed: %v\n%s", c.name, err, now)
		}
	}
	if err := (kubeconfigfile.File{Path: os.DevNull}).Check(); err == nil {
		t.Error("a device is a kubeconfig")
	}
}

// kubectl locks the file too: nobody's change is lost.
func TestMergeWaitsForTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	l := newAuthority(t, newKey(t)).login(t, "prod", "https://one")
	write(t, path+".lock", "")
	synctest.Test(t, func(t *testing.T) {
		_, err := kubeconfigfile.File{Path: path}.Merge(t.Context(), l)
		if err == nil || !strings.Contains(err.Error(), "remove "+path+".lock") {
			t.Errorf("%v", err)
		}
		time.AfterFunc(time.Second, func() { _ = os.Remove(path + ".lock") })
		merge(t, kubeconfigfile.File{Path: path}, l)
	})
}

// Of several files, a login is renewed where it is, and else goes where kubectl writes.
func TestDefault(t *testing.T) {
	dir := t.TempDir()
	absent, first, second := filepath.Join(dir, "absent"), filepath.Join(dir, "first"), filepath.Join(dir, "second")
	t.Setenv("KUBECONFIG", strings.Join([]string{absent, first, second}, string(filepath.ListSeparator)))
	write(t, first, "kind: Config\n")
	write(t, second, others)
	for name, want := range map[string]string{"prod": first, "work": second, "me": second} {
		if f, err := kubeconfigfile.Default(name); err != nil || f.Path != want || !f.HasCurrent {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
	}
	t.Setenv("KUBECONFIG", absent)
	if f, err := kubeconfigfile.Default("prod"); err != nil || f != (kubeconfigfile.File{Path: absent}) {
		t.Errorf("%+v, %v", f, err)
	}
	write(t, absent, "[]")
	if _, err := kubeconfigfile.Default("prod"); err == nil {
		t.Error("a file that kubectl cannot read is none that is added to")
	}
}

// What is there twice is an error, which tells no secret of the file.
func TestMergeTellsNoSecret(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	write(t, path, "users:\n- {name: me, user: {token: hidden-1}}\n- {name: me, user: {token: hidden-2}}\n")
	_, err := kubeconfigfile.File{Path: path}.Merge(t.Context(), newAuthority(t, newKey(t)).login(t, "prod", "https://one"))
	if err == nil || strings.Contains(err.Error(), "hidden") || !strings.Contains(err.Error(), "me") {
		t.Errorf("it says %v", err)
	}
}

// A current context that somebody has unset stays unset.
func TestMergeChoosesNoContextAmongOthers(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	write(t, path, strings.ReplaceAll(others, "current-context: work\n", ""))
	out := merge(t, kubeconfigfile.File{Path: path}, newAuthority(t, newKey(t)).login(t, "prod", "https://one"))
	if now := load(t, path).CurrentContext; out.Current || now != "" {
		t.Errorf("%+v, and it is %q", out, now)
	}
}

// A link is followed from where its directory really is.
func TestMergeThroughALinkedDirectory(t *testing.T) {
	dir := t.TempDir()
	for _, d := range []string{"home", "files/kube", "files/private", "private"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for link, to := range map[string]string{"home/.kube": "../files/kube", "files/kube/config": "../private/config"} {
		if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
	}
	merge(t, kubeconfigfile.File{Path: filepath.Join(dir, "home/.kube/config")}, newAuthority(t, newKey(t)).login(t, "prod", "https://one"))
	if load(t, filepath.Join(dir, "files/private/config")).Contexts["prod"] == nil {
		t.Error("it went elsewhere")
	}
}
