package inventory

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// OIDC is an oidc block: an OpenID Connect provider whose ID tokens the API servers accept.
type OIDC struct {
	Where         Where  `json:"-"`
	Name          string `json:"name"`
	Issuer        string `json:"issuer"` // URL, exactly as in the tokens
	ClientID      string `json:"client_id"`
	CA            string `json:"ca,omitempty"` // PEM; it replaces the system's CAs
	UsernameClaim string `json:"username_claim"`
	GroupsClaim   string `json:"groups_claim"`
	// RequiredClaims must be in a token, with these values.
	RequiredClaims map[string]string `json:"required_claims,omitempty"`
	Scopes         []string          `json:"scopes,omitempty"` // for kubelogin, besides openid
	// Roles maps a group, as the provider names it, to a ClusterRole.
	Roles map[string]string `json:"roles,omitempty"`
}

// Prefix is put before the provider's names of users and groups. So none of them can be one of Kubernetes, of drover or
// of another provider.
func (o OIDC) Prefix() string { return "oidc:" + o.Name + ":" }

var oidcSpec = blockSpec{
	kind: "oidc", named: true, label: "corp", several: true,
	help: "An OpenID Connect provider whose users can sign on. Their names and groups get the prefix `oidc:NAME:`. [signon](signon.md) has more.",
	attrs: []attrSpec{
		{name: "issuer", example: `"https://sso.example.net/realms/corp"`, required: true, restarts: "kube-apiserver",
			help: "The provider's URL, exactly as in the claim `iss` of its tokens."},
		{name: "client_id", example: `"kubernetes"`, required: true, restarts: "kube-apiserver",
			help: "The public client that the provider has for this cluster. Tokens must have it as their audience."},
		{name: "ca", example: `file("/etc/drover/company.crt")`, unset: "the masters' own CAs", restarts: "kube-apiserver",
			help: "In PEM, the CA of the provider's certificate."},
		{name: "username_claim", example: `"email"`, restarts: "kube-apiserver", help: "The claim with the user's name."},
		{name: "groups_claim", example: `"roles"`, restarts: "kube-apiserver", help: "The claim with the user's groups."},
		{name: "required_claims", example: `{ hd = "example.net" }`, unset: "none", restarts: "kube-apiserver",
			help: "Claims that a token must have, with their values."},
		{name: "scopes", example: `["email", "groups"]`, unset: "only `openid`",
			help: "The scopes that the kubeconfig asks for, so that tokens have those claims."},
		{name: "roles", example: `{ k8s-admins = "cluster-admin", developers = "view" }`, unset: "none",
			help: "The ClusterRole that each of these groups has in all namespaces."},
	},
}

func decodeOIDC(b *block) OIDC {
	o := OIDC{Where: b.where, Name: b.name, UsernameClaim: "sub", GroupsClaim: "groups"}
	if b.text("issuer", &o.Issuer) { // not b.url: a slash at the end is a part of it
		u, err := url.Parse(o.Issuer)
		if err != nil || u.Scheme != "https" || !isHost(u.Hostname()) || u.User != nil || strings.ContainsAny(o.Issuer, "?# ") || strings.Contains(u.Path, "/.well-known/") {
			b.d.report(diag.Problem{
				Code: CodeURL, At: b.where.At("issuer").Ptr(), Summary: b.withValue("issuer", o.Issuer) + " is not the URL of an issuer",
				Detail: "It must begin with https://, end before /.well-known, and have no password, query or fragment.",
				Fix:    "write " + b.spec.mustAttr("issuer").sample(),
			})
			o.Issuer = ""
		}
	}
	b.text("client_id", &o.ClientID)
	b.certificates("ca", &o.CA, "")
	b.text("username_claim", &o.UsernameClaim)
	b.text("groups_claim", &o.GroupsClaim)
	scopes, _ := b.texts("scopes")
	for _, s := range scopes { // OAuth separates them by spaces
		o.Scopes = append(o.Scopes, strings.Fields(s)...)
	}
	var ok bool
	if o.RequiredClaims, _ = b.textMap("required_claims"); slices.Contains(sortedKeys(o.RequiredClaims), "") {
		b.empty("a name in required_claims", b.where.At("required_claims"))
	}
	o.Roles, ok = b.textMap("roles")
	for _, group := range sortedKeys(o.Roles) {
		if role := o.Roles[group]; ok && (group == "" || strings.HasPrefix(group, o.Prefix()) || strings.Trim(role, ".") == "" || strings.ContainsAny(role, "/%, ")) {
			b.d.report(diag.Problem{
				Code: CodeName, At: b.where.AtKey("roles", group).Ptr(), Summary: fmt.Sprintf("%q = %q is not a group and a ClusterRole", group, role),
				Fix: "name each group as the provider does: " + b.spec.mustAttr("roles").sample(),
			})
		}
	}
	return o
}

// maxIssuers is how many an API server takes.
const maxIssuers = 64

// checkOIDC reports what would keep the API servers from starting with the oidc blocks, or from reading them.
func (d validator) checkOIDC(c *Cluster) {
	first := map[string]diag.Range{}
	_, ownFile := c.APIServer.ExtraArgs["authentication-config"]
	for i, o := range c.OIDC {
		d.unique(first, oidcSpec.kind, o.Name, o.Where)
		p := diag.Problem{Code: CodeOIDC, At: o.Where.At("issuer").Ptr()}
		switch {
		case o.Issuer != "" && slices.ContainsFunc(c.OIDC[:i], func(other OIDC) bool { return other.Issuer == o.Issuer }):
			p.Summary, p.Fix = "two oidc blocks have the issuer "+o.Issuer, "join them"
		case o.Issuer == "https://kubernetes.default.svc.cluster.local" || slices.Contains(c.APIServer.ExtraArgs["service-account-issuer"], o.Issuer):
			p.Summary, p.Fix = o.Issuer+" is the issuer of the cluster's own tokens", "write that of your provider"
		case i == maxIssuers:
			p.Summary, p.Fix = fmt.Sprintf("an API server takes at most %d issuers", maxIssuers), "remove some"
		case i == 0 && ownFile:
			p.Summary, p.Fix = "oidc blocks have no effect beside the flag authentication-config", "remove the flag from the apiserver block"
		default:
			continue
		}
		d.report(p)
	}
}
