package manifests

import (
	"maps"
	"slices"

	"sigs.k8s.io/yaml"
)

// Issuer is an OpenID Connect provider whose ID tokens the API servers accept.
type Issuer struct {
	URL, Audience, CA          string
	UsernameClaim, GroupsClaim string
	Prefix                     string // of users and groups; it ends in a colon
	RequiredClaims             map[string]string
	Roles                      map[string]string // ClusterRoles by group, without the prefix
}

// authentication renders the AuthenticationConfiguration.
func (a APIServer) authentication() (File, error) {
	file, err := fixed("authentication.yaml", AuthenticationPath, Restart)
	if err != nil || len(a.Issuers) == 0 {
		return file, err
	}
	var all []Object
	for _, i := range a.Issuers {
		issuer := Object{"url": i.URL, "audiences": []string{i.Audience}}
		if i.CA != "" {
			issuer["certificateAuthority"] = i.CA
		}
		rules := []Object{}
		for _, claim := range slices.Sorted(maps.Keys(i.RequiredClaims)) {
			rules = append(rules, Object{"claim": claim, "requiredValue": i.RequiredClaims[claim]})
		}
		all = append(all, Object{"issuer": issuer, "claimValidationRules": rules, "claimMappings": Object{
			"username": Object{"claim": i.UsernameClaim, "prefix": i.Prefix}, "groups": Object{"claim": i.GroupsClaim, "prefix": i.Prefix},
		}})
	}
	text, err := yaml.Marshal(Object{"jwt": all})
	file.Content = append(file.Content, text...)
	return file, err
}

// IssuerBindings begins the names of the objects of Issuer.Bindings.
const IssuerBindings = "drover:oidc:"

// Bindings returns a ClusterRoleBinding for each role of the issuer's groups. The role is a part of its name, because that
// of a binding cannot be changed.
func (i Issuer) Bindings() (all []Object) {
	const rbac = "rbac.authorization.k8s.io"
	subjects := map[string][]any{}
	for _, group := range slices.Sorted(maps.Keys(i.Roles)) {
		subjects[i.Roles[group]] = append(subjects[i.Roles[group]], Object{"apiGroup": rbac, "kind": "Group", "name": i.Prefix + group})
	}
	for _, role := range slices.Sorted(maps.Keys(subjects)) {
		all = append(all, Object{
			"apiVersion": rbac + "/v1", "kind": "ClusterRoleBinding", "metadata": Object{"name": "drover:" + i.Prefix + role},
			"roleRef": Object{"apiGroup": rbac, "kind": "ClusterRole", "name": role}, "subjects": subjects[role],
		})
	}
	return all
}
