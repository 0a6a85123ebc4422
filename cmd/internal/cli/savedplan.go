package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/google/renameio/v2"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/listing"
	"github.com/droverctl/drover/provision/plan"
)

// This file handles saved plans: `drover plan --out FILE` writes one, and `drover apply FILE` proceeds only if the
// plan that it makes has the same changes.

// savePlan writes a plan to a file that only its owner can read. A plan holds no secrets, but it reveals
// misconfigurations.
func savePlan(path string, p plan.Plan) error {
	// A rename would replace a link or a device such as /dev/stdout.
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("the plan is not saved: %s is there and is no regular file: give another name to --out", path)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the plan is not saved: %w", err)
	}
	text, err := p.Encode()
	if err != nil {
		return fmt.Errorf("the plan is not saved: %w", err)
	}
	f, err := renameio.NewPendingFile(path, renameio.WithStaticPermissions(0o600))
	if err != nil {
		return fmt.Errorf("the plan is not saved to %s: %w", path, err)
	}
	defer f.Cleanup() //nolint:errcheck // nothing is left of it after a rename
	if _, err := f.Write(text); err != nil {
		return fmt.Errorf("the plan is not saved to %s: %w", path, err)
	}
	if err := f.CloseAtomicallyReplace(); err != nil {
		return fmt.Errorf("the plan is not saved to %s: %w", path, err)
	}
	return nil
}

// approval is a saved plan that was passed to apply. It approves exactly its changes. A nil approval imposes no
// limit.
type approval struct {
	path  string
	plan  plan.Plan
	flags string // the flags with which `drover plan` recreates this plan
}

// readApproval reads the plan named in apply's arguments, if one is.
func readApproval(args []string) (*approval, error) {
	if len(args) == 0 {
		return nil, nil
	}
	ap := &approval{path: args[0]}
	content, err := os.ReadFile(ap.path)
	if err != nil {
		return nil, fmt.Errorf("the saved plan cannot be read: %w", err)
	}
	if ap.plan, err = plan.Decode(content); err != nil {
		// Do not suggest overwriting this path: it may be an unrelated file.
		return nil, fmt.Errorf("%s is not a valid plan: %w\n`drover plan --out FILE` saves one", ap.path, err)
	}
	return ap, nil
}

// of returns an error if the saved plan is for a cluster other than c. It runs before any host is contacted.
func (ap *approval) of(c *inventory.Cluster) error {
	if ap == nil || ap.plan.Cluster == c.Name {
		return nil
	}
	return fmt.Errorf("%s is a plan of the cluster %q, and the inventory is of %q, so nothing was touched: give the inventory it was made from with -i", ap.path, ap.plan.Cluster, c.Name)
}

// maxDrift is how many differences between the saved plan and the current one are listed.
const maxDrift = 20

// covers returns nil if the current plan p has the same changes as the saved plan. Otherwise its error lists the
// differences.
func (ap *approval) covers(p plan.Plan) error {
	if ap == nil {
		return nil
	}
	drift, err := plan.Drift(ap.plan, p)
	if err != nil || len(drift) == 0 {
		return err
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s is out of date, so nothing was touched:\n", ap.path)
	for _, line := range listing.First(drift, maxDrift) {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	fmt.Fprintf(&b, "save a new one with `drover plan --out %s%s`, review it, and apply that", ap.path, ap.flags)
	return errors.New(b.String())
}
