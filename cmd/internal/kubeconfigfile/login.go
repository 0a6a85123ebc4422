package kubeconfigfile

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	certutil "k8s.io/client-go/util/cert"
)

// Login is a cluster, a user and a context of a kubeconfig, all with the same name. It contains a
// private key, so it prints as its name only.
type Login struct {
	Name    string
	cluster *api.Cluster
	user    *api.AuthInfo
	ca      *x509.Certificate
	until   time.Time
}

// NewLogin parses a kubeconfig with exactly one cluster and one user, both with embedded
// certificates. The user may have a plugin instead.
func NewLogin(name string, content []byte) (Login, error) {
	config, err := clientcmd.Load(content)
	if err != nil {
		return Login{}, fmt.Errorf("the kubeconfig of %s: %w", name, err)
	}
	l := Login{Name: name}
	// The empty loops take the only entry of each map, whatever its name is.
	for _, l.cluster = range config.Clusters {
	}
	for _, l.user = range config.AuthInfos {
	}
	if len(config.Clusters) != 1 || len(config.AuthInfos) != 1 {
		return Login{}, fmt.Errorf("the kubeconfig of %s has %d clusters and %d users, not one of each",
			name, len(config.Clusters), len(config.AuthInfos))
	}
	cas, err := certificates(l.cluster.CertificateAuthorityData)
	if err != nil {
		return Login{}, fmt.Errorf("the CA of %s: %w", name, err)
	}
	if l.ca = cas[0]; l.user.Exec != nil {
		return l, nil
	}
	own, err := certificates(l.user.ClientCertificateData)
	if err != nil {
		return Login{}, fmt.Errorf("the certificate for %s: %w", name, err)
	}
	l.until = own[0].NotAfter
	return l, nil
}

// Until returns when the user's certificate expires, or the zero time for a user with a plugin.
func (l Login) Until() time.Time { return l.until }

// File returns a kubeconfig that contains only this login.
func (l Login) File() ([]byte, error) {
	config := api.NewConfig()
	l.addTo(config)
	config.CurrentContext = l.Name
	return clientcmd.Write(*config)
}

// String returns the name.
func (l Login) String() string { return l.Name }

// Format prints the name for every verb, so that %#v cannot reveal the key.
func (l Login) Format(f fmt.State, _ rune) { fmt.Fprint(f, l.Name) }

// ConflictError means that a file has entries with the login's name that may belong to another
// cluster.
type ConflictError struct {
	File, Name string
	Conflicts  []Conflict // at least one
}

// Conflict is one such entry.
type Conflict struct {
	Kind string // cluster, user or context
	Why  string // a predicate, such as "has another CA"
}

func (e *ConflictError) Error() string {
	var all []string
	for _, c := range e.Conflicts {
		all = append(all, fmt.Sprintf("its %s %q %s", c.Kind, e.Name, c.Why))
	}
	return fmt.Sprintf("%s was not changed: %s", e.File, strings.Join(all, ", and "))
}

// conflicts returns the entries with the login's name that may belong to another cluster. Relative
// paths in config are resolved against dir.
func (l Login) conflicts(config *api.Config, dir string) []Conflict {
	var found []Conflict
	if cluster := config.Clusters[l.Name]; cluster != nil {
		if why := l.clusterConflict(cluster, dir); why != "" {
			found = append(found, Conflict{"cluster", why})
		}
	}
	if user := config.AuthInfos[l.Name]; user != nil {
		if why := l.userConflict(user, dir); why != "" {
			found = append(found, Conflict{"user", why})
		}
	}
	if context := config.Contexts[l.Name]; context != nil && (context.Cluster != l.Name || context.AuthInfo != l.Name) {
		found = append(found, Conflict{"context", fmt.Sprintf("is for the cluster %q and the user %q", context.Cluster, context.AuthInfo)})
	}
	return found
}

// addTo adds the login to a config. In existing entries it replaces only the server and the
// credentials, and keeps settings such as the namespace or a proxy.
func (l Login) addTo(config *api.Config) {
	cluster, user, context := config.Clusters[l.Name], config.AuthInfos[l.Name], config.Contexts[l.Name]
	if cluster == nil {
		cluster = api.NewCluster()
	}
	if user == nil {
		user = api.NewAuthInfo()
	}
	if context == nil {
		context = api.NewContext()
	}
	if cluster.TLSServerName == "" { // otherwise the user chose the address, for example for a tunnel
		cluster.Server = l.cluster.Server
	}
	cluster.CertificateAuthority, cluster.CertificateAuthorityData = "", l.cluster.CertificateAuthorityData
	user.ClientCertificate, user.ClientCertificateData = "", l.user.ClientCertificateData
	user.ClientKey, user.ClientKeyData = "", l.user.ClientKeyData
	if l.user.Exec != nil {
		user.Exec = l.user.Exec
	}
	context.Cluster, context.AuthInfo = l.Name, l.Name
	config.Clusters[l.Name], config.AuthInfos[l.Name], config.Contexts[l.Name] = cluster, user, context
}

// clusterConflict returns why c may be another cluster, or "". It compares the CA's public key,
// because a renewed CA has a new certificate.
func (l Login) clusterConflict(c *api.Cluster, dir string) string {
	cas, err := load(c.CertificateAuthorityData, c.CertificateAuthority, dir)
	if err != nil {
		return fmt.Sprintf("may be another one: its CA is not known (%v)", err)
	}
	for _, ca := range cas {
		if bytes.Equal(ca.RawSubjectPublicKeyInfo, l.ca.RawSubjectPublicKeyInfo) {
			return ""
		}
	}
	return "has another CA"
}

// userConflict returns why u may belong to another cluster, or "". Expiry is not a conflict.
func (l Login) userConflict(u *api.AuthInfo, dir string) string {
	if plugin := l.user.Exec; plugin != nil {
		if u.Exec == nil || !slices.Contains(u.Exec.Args, plugin.Args[0]) {
			return "does not sign on through kubelogin"
		}
		return ""
	}
	certs, err := load(u.ClientCertificateData, u.ClientCertificate, dir)
	if err != nil {
		return fmt.Sprintf("may be of another cluster: its certificate is not known (%v)", err)
	}
	if certs[0].CheckSignatureFrom(l.ca) != nil {
		return "has a certificate of another CA"
	}
	return ""
}

// load parses embedded certificates or, if there are none, reads file relative to dir.
func load(data []byte, file, dir string) ([]*x509.Certificate, error) {
	if len(data) == 0 && file != "" {
		if !filepath.IsAbs(file) {
			file = filepath.Join(dir, file)
		}
		var err error
		if data, err = os.ReadFile(file); err != nil {
			return nil, err
		}
	}
	return certificates(data)
}

// certificates parses PEM. It returns at least one certificate, or an error.
func certificates(text []byte) ([]*x509.Certificate, error) {
	if len(text) == 0 {
		return nil, errors.New("there is none")
	}
	return certutil.ParseCertsPEM(text)
}
