package desired

import (
	"context"
	"slices"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// registries adds the files that tell containerd how to ask the inventory's registries, and returns their IDs.
func (b *builder) registries(h inventory.Host) (all []plan.ID, _ error) {
	for _, r := range b.Cluster.AllRegistries() {
		if r.Plain() {
			all = append(all, b.add(noRegistry(h.Name, r.Name)).ID)
			continue
		}
		settings := manifests.Registry{Name: r.Name, CA: r.CA, Authorization: r.Authorization()}
		if settings.Server, settings.Project = r.Server(); r.Fallback && r.Mirror != "" {
			settings.Fallback = r.Upstream()
		}
		files, err := b.rendered.all(settings, settings.Files)
		if err != nil {
			return nil, err
		}
		var ca []plan.ID
		for _, f := range files {
			file := resource.File{Host: h.Name, Path: f.Path, Content: f.Content, Digest: f.digest, Mode: f.Mode, Needs: ca}
			if file.Secret = f.Mode&0o004 == 0; file.Secret {
				settings.Authorization = "of " + r.User
				file.Digest, file.ContentDigest = resource.ContentOf(settings), f.digest
			}
			ca = []plan.ID{b.add(file).ID}
			all = append(all, ca...)
		}
	}
	return all, nil
}

// kubeletLogins adds the file with which pods that have pull secrets of their own can use the inventory's logins too.
func (b *builder) kubeletLogins(h inventory.Host) ([]plan.ID, error) {
	var names []string
	for _, r := range b.Cluster.AllRegistries() {
		if r.HasLogin() {
			names = append(names, r.Name)
		}
	}
	if names == nil {
		return nil, nil
	}
	file, err := b.rendered.one(names, func() (manifests.File, error) { return manifests.KubeletLogins(names) })
	return []plan.ID{b.file(h, file).ID}, err
}

// noRegistry returns the step that deletes drover's files for a registry, and leaves those of the operator.
func noRegistry(name, registry string) resource.Step {
	want := plan.State{"settings": "none"}
	return resource.Step{
		ID: plan.NewID(name, "registry", registry), Want: want, Reads: probe.Scope{Paths: []string{manifests.RegistryPath(registry)}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			if slices.Contains(seen.Hosts[name].Registries(), registry) {
				return plan.State{"settings": "those of an earlier inventory"}, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			h, err := w.Host(name)
			if err == nil {
				_, err = h.Run(ctx, host.Cmd{Argv: []string{"rm", "-f", manifests.RegistryPath(registry), manifests.RegistryCAPath(registry)}})
			}
			return err
		},
	}
}
