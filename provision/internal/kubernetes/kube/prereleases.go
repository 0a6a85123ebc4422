package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Prerelease is a resource that Kubernetes itself serves in an alpha or beta version, and that has objects. Only such
// versions are ever removed.
type Prerelease struct {
	GroupVersion, Kind string
	Names              []string // of the first objects, as NAMESPACE/NAME or NAME
	Others             []string // other versions that serve the same objects, as GROUP/VERSION
	// GoneIn is the minor version that no longer serves it, and Instead what replaces it. Both are from the API server's
	// warning, and may be empty.
	GoneIn, Instead string
}

// prereleaseNames is how many objects of a resource are named.
const prereleaseNames = 100

// deprecation matches the warning that comes with the objects of a deprecated version.
var deprecation = regexp.MustCompile(`unavailable in v(\d+\.\d+)\+(?:; use (.*))?`)

// Prereleases returns the alpha and beta resources with objects. It leaves out custom resources and those of other API
// servers, which an upgrade does not change.
func (c *Client) Prereleases(ctx context.Context) (all []Prerelease, _ error) {
	var groups metav1.APIGroupList
	if _, err := c.read(ctx, &groups, "/apis"); err != nil {
		return nil, err
	}
	for _, g := range groups.Groups {
		for _, v := range g.Versions {
			if !strings.Contains(v.Version, "alpha") && !strings.Contains(v.Version, "beta") {
				continue
			}
			var service metav1.PartialObjectMetadata
			if _, err := c.read(ctx, &service, "/apis/apiregistration.k8s.io/v1/apiservices/"+v.Version+"."+g.Name); err != nil {
				return nil, err
			}
			if service.Labels["kube-aggregator.kubernetes.io/automanaged"] != "onstart" { // it is not built in
				continue
			}
			found, err := c.prereleases(ctx, g, v.GroupVersion)
			if err != nil {
				return nil, err
			}
			all = append(all, found...)
		}
	}
	return all, nil
}

// prereleases returns the resources with objects in one version of a group.
func (c *Client) prereleases(ctx context.Context, g metav1.APIGroup, version string) (all []Prerelease, _ error) {
	served := map[string][]metav1.APIResource{}
	for _, v := range g.Versions {
		var list metav1.APIResourceList
		if _, err := c.read(ctx, &list, "/apis/"+v.GroupVersion); err != nil {
			return nil, err
		}
		served[v.GroupVersion] = list.APIResources
	}
	for _, r := range served[version] {
		if !slices.Contains(r.Verbs, "list") {
			continue
		}
		var list metav1.PartialObjectMetadataList
		warnings, err := c.read(ctx, &list, path.Join("/apis", version, r.Name))
		if err != nil {
			return nil, err
		}
		p := Prerelease{GroupVersion: version, Kind: r.Kind}
		for _, o := range list.Items {
			p.Names = append(p.Names, path.Join(o.Namespace, o.Name))
		}
		for _, v := range g.Versions {
			if v.GroupVersion != version && slices.ContainsFunc(served[v.GroupVersion], func(o metav1.APIResource) bool { return o.Name == r.Name }) {
				p.Others = append(p.Others, v.GroupVersion)
			}
		}
		if m := deprecation.FindStringSubmatch(warnings); m != nil {
			p.GoneIn, p.Instead = m[1], m[2]
		}
		if len(p.Names) > 0 {
			all = append(all, p)
		}
	}
	return all, nil
}

// read decodes the JSON at a path of the API, of a list only the first page. It returns the warnings, one on each line.
func (c *Client) read(ctx context.Context, into any, at string) (warnings string, _ error) {
	res := c.typed.CoreV1().RESTClient().Get().AbsPath(at).Param("limit", fmt.Sprint(prereleaseNames)).SetHeader("Accept", "application/json").Do(ctx)
	body, err := res.Raw()
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return "", fmt.Errorf("kube: %s: %w", at, err)
	}
	for _, w := range res.Warnings() {
		warnings += w.Text + "\n"
	}
	return warnings, nil
}
