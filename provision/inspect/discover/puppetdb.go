package discover

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/inspect/discover/frompuppetdb"
	"github.com/droverctl/drover/provision/internal/puppet/puppetdb"
	"github.com/droverctl/drover/provision/internal/wait"
)

// importLimit is the timeout of an import. PuppetDB returns a thousand hosts in a second or two.
const importLimit = 2 * time.Minute

// Import is the result of turning PuppetDB's hosts into rows: the generated host entries of an inventory.
type Import = frompuppetdb.Result

// ImportChange is a change to a row, and ImportNote a remark about a host.
type (
	ImportChange = frompuppetdb.Change
	ImportNote   = frompuppetdb.Note
)

// The kinds of ImportChange.
const (
	ImportAdd    = frompuppetdb.Add
	ImportUpdate = frompuppetdb.Update
	ImportDrop   = frompuppetdb.Drop
)

// ImportSettled reports whether an ImportNote is purely informational and needs no action from the operator. That
// holds for a host that is written by hand in the inventory, one listed in puppetdb.ignore, and one that has no row
// and whose Puppet role is neither that of masters nor that of nodes.
func ImportSettled(n ImportNote) bool {
	return n.Kind == frompuppetdb.ByHand || n.Kind == frompuppetdb.Ignored || n.Kind == frompuppetdb.OtherRole && n.Host == ""
}

// ImportPuppetDB queries PuppetDB for a cluster's hosts and turns them into rows. byHand is the hand-written part of
// the inventory, and made are the rows of earlier imports. It writes nothing.
func ImportPuppetDB(ctx context.Context, settings inventory.PuppetDB, byHand *inventory.Cluster, made []inventory.Host) (Import, error) {
	ctx, cancel := wait.WithTimeoutCause(ctx, importLimit, "no end within")
	defer cancel()
	c, err := puppetdb.Of(ctx, settings, time.Now)
	if err != nil {
		return Import{}, err
	}
	defer c.Close()
	paths := []string{settings.Address, "facts.networking"}
	if settings.FailureDomain != "" {
		paths = append(paths, settings.FailureDomain)
	}
	// Also fetch the status of the hosts of earlier imports, in case the query for the cluster no longer returns
	// them.
	var others []string
	for _, h := range made {
		others = append(others, h.Certname)
	}
	in := frompuppetdb.Inputs{Settings: settings, ByHand: byHand, Made: made}
	if in.Nodes, in.Statuses, in.Now, err = c.Hosts(ctx, settings.Cluster, paths, others); err != nil {
		return Import{}, err
	}
	if len(in.Nodes) == 0 {
		return Import{}, fmt.Errorf("%w of cluster %q (pp_cluster in their certificates): nothing is changed; a new PuppetDB knows its hosts when their agents have run", ErrNoHosts, settings.Cluster)
	}
	out, problems := frompuppetdb.Take(in)
	return out, problems.Err()
}

// ErrNoHosts says that PuppetDB has no host of a cluster.
var ErrNoHosts = errors.New("PuppetDB knows no host")
