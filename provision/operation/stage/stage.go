package stage

import (
	"context"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/internal/artifact"
	"github.com/droverctl/drover/provision/internal/core/desired"
	"github.com/droverctl/drover/provision/internal/core/observed"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/operation"
)

// Operation gives each host what the next apply or upgrade would download there. It starts containerd on a new host, and
// restarts nothing on a member.
type Operation struct {
	Cache string // directory for downloads; "" disables caching
}

// Select returns all hosts.
func (Operation) Select(c *inventory.Cluster, _ *observed.State) observed.Selection {
	return observed.Whole(c)
}

// planner holds the versions that members will get, and their images.
type planner struct {
	ahead  *inventory.Cluster
	images []string
}

// Observe reads the names of the images, and fails if the lock file lacks a release.
func (o Operation) Observe(ctx context.Context, r *observed.Reader, s *observed.State) (operation.Planner, error) {
	kept, _ := versions.Keep(r.Inventory(), s.Probes, versions.Command{}) // its errors have stopped the command
	p := planner{ahead: versions.Ahead(r.Inventory(), kept)}
	lock, err := artifact.ReadLock(p.ahead.Artifacts.Lock)
	if err == nil {
		err = lock.Check(artifact.All(p.ahead))
	}
	if err == nil {
		p.images, err = desired.Images(ctx, artifact.NewFetcher(p.ahead, o.Cache), lock)
	}
	return p, err
}

// Plan returns the programs and images of each host.
func (p planner) Plan(in operation.Input) (*operation.Proposal, error) {
	wanted, err := in.Desired.Staged(p.ahead, p.images, func(name string) bool { return versions.IsMember(in.Cluster, in.Observed.Probes[name]) })
	return &operation.Proposal{Wanted: wanted, Checks: []operation.Check{operation.Preflight{}}}, err
}
