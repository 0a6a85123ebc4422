package artifact

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"unicode"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/listing"
)

// This file talks to mirrors and registries with their logins and CAs, and says what their answers mean.

// Download is something that is asked of a server.
type Download struct {
	Name string // of the release or image, for messages; "" for a registry's login alone
	URL  string // of the file, or of the image's manifest
	inventory.Access
	// Registry is that of an image. Its Name is "" for a release.
	Registry inventory.Registry
}

// ReleaseDownload returns the download of a release.
func ReleaseDownload(c *inventory.Cluster, r Release) Download {
	return Download{Name: r.Component + " " + r.Version, URL: URL(c, r), Access: c.Artifacts.MirrorAccess()}
}

// Server returns the host and port that are asked.
func (d Download) Server() string {
	u, err := url.Parse(d.URL)
	if err != nil {
		return d.URL
	}
	return u.Host
}

// Failure is why a server does not give a Download.
type Failure struct {
	Download
	Status    int    // of HTTP; 0 without an answer
	Untrusted bool   // its certificate could not be verified
	Words     string // the server's own, or else the client's
}

// Answered reports whether the server was reached.
func (f *Failure) Answered() bool { return f.Status != 0 || f.Untrusted }

// Cause is the same for all downloads that fail for one reason.
func (f *Failure) Cause() string { return fmt.Sprint(f.Server(), f.Status, f.Untrusted) }

func (f *Failure) Error() string { return diag.FixBelow.Join(f.Text(), f.Fix()) }

// Text says in one sentence what has happened.
func (f *Failure) Text() string {
	text := f.Server() + " does not answer"
	switch {
	case f.Untrusted:
		text = "the certificate of " + f.Server() + " is not trusted"
	case f.Status == http.StatusOK:
		text = fmt.Sprintf("%s answers with a web page for %s", f.Server(), f.Name)
	case f.Status != 0:
		text = fmt.Sprintf("%s answers %d %s for %s", f.Server(), f.Status, http.StatusText(f.Status), cmp.Or(f.Name, "the login"))
	}
	return strings.TrimSuffix(text+": "+f.Words, ": ")
}

// Fix says what to do.
func (f *Failure) Fix() string {
	block, prefix := fmt.Sprintf("the block registry %q", f.Registry.Name), ""
	switch {
	case f.Registry.Name == "":
		block, prefix = "the artifacts block", "mirror_"
	case f.Registry.Mirror != "" && !f.Registry.Where.Written("user") && !f.Registry.Where.Written("token") && !f.Registry.Where.Written("ca"):
		block = fmt.Sprintf("the block registry %q", f.Registry.Host())
	}
	refused := f.Status == http.StatusUnauthorized || f.Status == http.StatusForbidden
	switch {
	case f.Untrusted:
		return fmt.Sprintf("check its name, and write its CA as %sca = file(…) into %s", prefix, block)
	case f.Status == http.StatusOK:
		return "check the path of the mirror, and its login in " + block
	case refused && f.HasLogin():
		return "correct the login in " + block + ", or give that user the right to read there"
	case refused:
		return fmt.Sprintf("write %suser and %[1]spassword, or %[1]stoken, into %s", prefix, block)
	case f.Status == http.StatusTooManyRequests:
		return "wait until its limit has passed, or use a login or a mirror: see `drover help registries`"
	case f.Status == http.StatusNotFound && f.Registry.Name != "":
		return "check the path of " + cmp.Or(f.Registry.Mirror, f.Registry.Name) + "; `drover artifacts copy` puts the images there with their digests"
	case f.Status == http.StatusNotFound:
		return "check the version, and that there is a file at " + f.URL
	case strings.Contains(f.Words, "private/link-local") || strings.Contains(f.Words, "private or link-local"): // go-containerregistry's rule
		return "have the registry name its store and its token service by DNS names: drover follows it to no other private IP address"
	case f.Status != 0:
		return "try again later, or ask who runs that server"
	}
	return "check its address, and the firewalls and proxies on the way; without a way to it, see `drover help offline`"
}

// failed returns the Failure for an error of an HTTP client.
func (d Download) failed(err error) *Failure {
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &Failure{Download: d, Untrusted: true, Words: bad.Err.Error()}
	}
	if request, ok := errors.AsType[*url.Error](err); ok { // without the URL, which a redirect may have signed
		err = request.Err
	}
	if errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, http.ErrSchemeMismatch) {
		return &Failure{Download: d, Words: "it speaks no TLS; plain HTTP needs a mirror with http://, or registry_http = true"}
	}
	return &Failure{Download: d, Words: err.Error()}
}

// refused returns the Failure for an answer.
func (d Download) refused(status int, body io.Reader) *Failure {
	text, _ := io.ReadAll(io.LimitReader(body, 4<<10)) // a part is enough
	return &Failure{Download: d, Status: status, Words: d.words(string(text))}
}

var markup = regexp.MustCompile(`(?is)<(head|script|style)\b.*?(</(head|script|style)>|$)|<[^>]*>?`)

// words returns what the body of an error says, on one short line and without the login.
func (d Download) words(body string) string {
	var registry struct{ Errors []struct{ Message string } }
	if json.Unmarshal([]byte(body), &registry) == nil && len(registry.Errors) > 0 {
		body = registry.Errors[0].Message
	}
	_, sent, _ := strings.Cut(d.Authorization(), " ")
	for _, secret := range []string{sent, d.Password.Reveal()} {
		if secret != "" {
			body = strings.ReplaceAll(body, secret, "***")
		}
	}
	words := strings.FieldsFunc(markup.ReplaceAllString(body, " "), func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return listing.Cut(strings.Join(words, " "), 200)
}

// transport returns the transport of f's client, which also trusts the CAs in ca.
func (f Fetcher) transport(ca string) http.RoundTripper {
	base, ok := f.Client.Transport.(*http.Transport)
	if ca == "" || !ok {
		return f.Client.Transport
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(ca))
	own := base.Clone()
	own.TLSClientConfig, own.DisableKeepAlives = &tls.Config{RootCAs: roots}, true
	return own
}

// mirrorTransport sends the login of a download to its own server, and to none that this redirects to.
type mirrorTransport struct {
	http.RoundTripper
	Download
}

func (m mirrorTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if m.HasLogin() && strings.HasPrefix(m.URL, r.URL.Scheme+"://"+r.URL.Host+"/") {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", m.Authorization())
	}
	return m.RoundTripper.RoundTrip(r)
}
