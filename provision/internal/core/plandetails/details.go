package plandetails

import (
	"context"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/plan"
)

// Add sets the Details of the plan's pending changes: what a change interrupts, or the diff of a file. wanted holds
// the new file contents. The current ones are read through reader, which returns nil for a host without a
// connection. At most one command runs on each host. If it fails, the diffs that need its output are omitted.
// masters is the number of masters before the plan is applied, which the inventory may exceed.
func Add(ctx context.Context, p *plan.Plan, cluster *inventory.Cluster, masters int, wanted []resource.Resource, reader func(name string) host.Reader) {
	files := map[plan.ID]*plan.Change{}
	for i := range p.Changes {
		c := &p.Changes[i]
		if c.Action == plan.NoOp {
			continue
		}
		if what := interrupts(c, cluster, masters); what != "" {
			c.Details = &plan.Details{Interrupts: what}
		} else if changesPublicFile(c) {
			files[c.ID] = c
		}
	}
	if len(files) == 0 {
		return
	}
	var edits []edit
	for _, r := range wanted {
		// Keys, certificates and join credentials are other types of resources.
		if f, ok := r.(resource.File); ok {
			if c := files[resource.FileID(f.Host, f.Path)]; c != nil {
				edits = append(edits, edit{f, c})
			}
		}
	}
	contents, secrets := readCurrent(ctx, edits, reader), cluster.Secrets()
	diffs := map[[2]string]*plan.Details{} // by current and wanted content; hosts share them
	for _, e := range edits {
		current, ok := contents[e.currentDigest()]
		if !ok {
			continue
		}
		key := [2]string{current, string(e.file.Content)}
		if diffs[key] == nil {
			diffs[key] = &plan.Details{Diff: changedLines(key[0], key[1], secrets)}
		}
		e.change.Details = diffs[key]
	}
}

// edit is a pending change of a file's content.
type edit struct {
	file   resource.File
	change *plan.Change
}

// currentDigest returns the digest that the file on the host had when the plan was made.
func (e edit) currentDigest() string { return e.change.Before["content"] }
