package inventory

import (
	"encoding/base64"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// This file has the registry blocks, and the logins and CAs of registries and of the mirror of releases.

// Access is what a server asks of its clients, and the CA that they verify it with. The zero value is for a public server.
type Access struct {
	User     string `json:"user,omitempty"`
	Password Secret `json:"password,omitzero"`
	Token    Secret `json:"token,omitzero"`
	CA       string `json:"ca,omitempty"` // PEM; it adds to the system's CAs
}

// HasLogin reports whether there is a password or a token.
func (a Access) HasLogin() bool { return a.Password.IsSet() || a.Token.IsSet() }

// Authorization returns the value of the HTTP header of that name, which is secret, or "" without a login.
func (a Access) Authorization() string {
	switch {
	case a.Token.IsSet():
		return "Bearer " + a.Token.Reveal()
	case a.Password.IsSet():
		return "Basic " + a.encoded()
	}
	return ""
}

// encoded returns user and password as in RFC 7617.
func (a Access) encoded() string {
	return base64.StdEncoding.EncodeToString([]byte(a.User + ":" + a.Password.Reveal()))
}

// Registry says how hosts pull the images whose names begin with Name.
type Registry struct {
	Where Where  `json:"-"`
	Name  string `json:"name"` // host[:port]
	// Mirror is the URL that is asked instead, or "". Its path is put before the path of each image.
	Mirror   string `json:"mirror,omitempty"`
	Fallback bool   `json:"fallback"` // the registry itself is asked if the mirror fails
	Access          // of the mirror, if there is one
}

// Plain reports whether the registry is asked as if the inventory did not name it.
func (r Registry) Plain() bool { return r.Mirror == "" && r.Access == Access{} }

// Upstream returns the URL of the registry itself, without a path.
func (r Registry) Upstream() string {
	if r.Name == "docker.io" {
		return "https://registry-1.docker.io"
	}
	return "https://" + r.Name
}

// Server returns the scheme and host that are asked first, as in "https://HOST:PORT", and what is put before the path of
// an image: "" or "PROJECT/".
func (r Registry) Server() (base, project string) {
	u, err := url.Parse(r.Mirror)
	if r.Mirror == "" || err != nil {
		return r.Upstream(), ""
	}
	return u.Scheme + "://" + u.Host, strings.TrimPrefix(u.Path+"/", "/")
}

// Host returns the host and port of Server.
func (r Registry) Host() string {
	base, _ := r.Server()
	_, host, _ := strings.Cut(base, "://")
	return host
}

// PublicRegistries returns the registries that Artifacts.Registry replaces. The cluster's own images come from them.
func PublicRegistries() []string { return []string{"docker.io", "registry.k8s.io", "quay.io"} }

// Registry returns how images of a registry are pulled: as its block says, else as the artifacts block does. A mirror
// without a login or CA has those of the block for its host.
func (c *Cluster) Registry(name string) Registry {
	block := func(name string) (Registry, bool) {
		if i := slices.IndexFunc(c.Registries, func(r Registry) bool { return r.Name == name }); i >= 0 {
			return c.Registries[i], true
		}
		return Registry{Where: c.Artifacts.Where, Name: name}, false
	}
	r, written := block(name)
	if a := c.Artifacts; !written && a.Registry != "" && slices.Contains(PublicRegistries(), name) {
		if r.Mirror = "https://" + a.Registry; a.RegistryHTTP {
			r.Mirror = "http://" + a.Registry
		}
	}
	if own, _ := block(r.Host()); r.Mirror != "" && own.Host() == own.Name {
		if !r.HasLogin() {
			r.User, r.Password, r.Token = own.User, own.Password, own.Token
		}
		if r.CA == "" {
			r.CA = own.CA
		}
	}
	return r
}

// AllRegistries returns the result of Registry for each registry that the inventory says something of.
func (c *Cluster) AllRegistries() (all []Registry) {
	var names []string
	if c.Artifacts.Registry != "" {
		names = PublicRegistries()
	}
	for _, r := range c.Registries {
		if !slices.Contains(names, r.Name) {
			names = append(names, r.Name)
		}
	}
	for _, name := range names {
		all = append(all, c.Registry(name))
	}
	return all
}

// accessAttrs returns the attributes of an Access. Their names begin with prefix. with is the line that they all need.
func accessAttrs(prefix, with string) []attrSpec {
	user, password := prefix+`user = "kubernetes"`, prefix+`password = file("/etc/drover/registry.secret")`
	return []attrSpec{
		{name: prefix + "user", example: `"kubernetes"`, with: strings.TrimSpace(with + "\n" + password), unset: "none", help: "The user to log in as."},
		{name: prefix + "password", example: `file("/etc/drover/registry.secret")`, with: strings.TrimSpace(with + "\n" + user), secret: true, unset: "none",
			help: "That user's password, API key or access token."},
		{name: prefix + "token", example: `file("/etc/drover/registry.secret")`, with: with, secret: true, unset: "none",
			help: "A bearer token, instead of user and password."},
		{name: prefix + "ca", example: `file("/etc/drover/company.crt")`, with: with, unset: "only the system's CAs",
			help: "In PEM, the CA of the server's certificate."},
	}
}

var registrySpec = blockSpec{
	kind: "registry", named: true, label: "docker.io", several: true,
	help: "How hosts pull the images of the registry with this name, for all pods. An empty block takes earlier settings away. [registries](registries.md) has more.",
	attrs: append([]attrSpec{
		{name: "mirror", example: `"https://harbor.example.net/hub"`, unset: "the registry itself",
			help: "The URL of the registry that is asked instead, with the path of its project. Login and CA are then the mirror's, and default to those of the block for its host."},
		{name: "fallback", example: `true`, with: `mirror = "https://harbor.example.net/hub"`,
			help: "Whether the registry itself is asked if the mirror fails. Not with a login."},
	}, accessAttrs("", "")...),
}

// projectPath matches the path of a project in a registry: the OCI distribution specification's form of a repository.
var projectPath = regexp.MustCompile(`^(/[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*)*$`)

func decodeRegistry(b *block) Registry {
	r := Registry{Where: b.where, Name: b.name, Access: decodeAccess(b, "")}
	b.flag("fallback", &r.Fallback)
	b.url("mirror", &r.Mirror)
	base, project := r.Server()
	if path := strings.TrimSuffix("/"+project, "/"); !projectPath.MatchString(path) || strings.HasPrefix(project, "v2/") {
		b.d.report(diag.Problem{
			Code: CodeURL, At: b.where.At("mirror").Ptr(), Summary: fmt.Sprintf("%q is not the path of a project", path),
			Fix: fmt.Sprintf("write what stands between the host and an image's own path in `docker pull`, in lower case and without /v2, as in %q", base+"/PROJECT"),
		})
	}
	return r
}

// bearerToken matches what can be the value of an HTTP header, and a string of TOML and curl without escapes.
var bearerToken = regexp.MustCompile(`^[!#-\[\]-~]+$`)

// decodeAccess reads the attributes of accessAttrs.
func decodeAccess(b *block, prefix string) (a Access) {
	user, password, token := prefix+"user", prefix+"password", prefix+"token"
	b.text(user, &a.User)
	b.secret(password, &a.Password)
	b.secret(token, &a.Token)
	b.certificates(prefix+"ca", &a.CA, "")
	report := func(attr, summary, fix string) {
		b.d.report(diag.Problem{Code: CodeLogin, At: b.where.At(attr).Ptr(), Summary: summary, Fix: fix})
	}
	switch has := b.where.Written; {
	case has(token) && (has(user) || has(password)):
		report(token, b.title+" has two logins", fmt.Sprintf("keep %s and %s, or %s; a token that comes with a user's name is a %[2]s", user, password, token))
	case has(user) && !has(password) && !b.meant[password]:
		b.reportMissing(b.spec.mustAttr(password), b.where.At(user))
	case has(password) && !has(user) && !b.meant[user]:
		b.reportMissing(b.spec.mustAttr(user), b.where.Block)
	case strings.Contains(a.User, ":"):
		b.d.sources.hide(rangeOf(b.attrs[user].Range))
		report(user, user+" has a colon, which HTTP does not allow there", "write the password in "+password)
	case a.Token.IsSet() && !bearerToken.MatchString(a.Token.Reveal()):
		report(token, token+" has a space, a quote or a second line", `write the token alone, without the word "Bearer"`)
	}
	return a
}

// checkRegistries checks the registry blocks against each other, and the logins against the servers that get them.
func (d validator) checkRegistries(c *Cluster) {
	first := map[string]diag.Range{}
	for _, r := range c.Registries {
		d.unique(first, registrySpec.kind, r.Name, r.Where)
	}
	plainText := func(at diag.Range, server string) {
		d.report(diag.Problem{
			Code: CodeLogin, Severity: diag.Warning, At: &at,
			Summary: "the login for " + server + " crosses the network as plain text", Fix: "use https://, with the server's CA",
		})
	}
	warned := map[string]bool{}
	for _, r := range c.AllRegistries() {
		switch at := r.Where.At("fallback").Ptr(); {
		case r.Fallback && !r.Where.Written("mirror"):
			d.report(diag.Problem{Code: CodeUnused, Severity: diag.Warning, At: at, Summary: "fallback has no effect without a mirror", Fix: "remove it"})
		case r.Fallback && r.HasLogin():
			d.report(diag.Problem{
				Code: CodeLogin, At: at, Summary: fmt.Sprintf("the mirror of %s has a login and a fallback", r.Name),
				Detail: "When that login fails, hosts would take images from the internet without a word.", Fix: "remove fallback",
			})
		case r.HasLogin() && strings.HasPrefix(r.Mirror, "http://") && !warned[r.Host()]:
			warned[r.Host()] = true
			plainText(r.Where.At("mirror"), r.Host())
		}
	}
	switch a := c.Artifacts; {
	case a.MirrorAccess() != Access{} && !a.Where.Written("mirror"):
		d.report(diag.Problem{
			Code: CodeLogin, At: a.Where.Block.Ptr(), Summary: "artifacts has a login or a CA for a mirror, and no mirror",
			Fix: "add " + artifactsSpec.mustAttr("mirror").sample() + "; those of a registry belong in a registry block",
		})
	case a.MirrorAccess().HasLogin() && strings.HasPrefix(a.Mirror, "http://"):
		plainText(a.Where.At("mirror"), "the mirror")
	}
}
