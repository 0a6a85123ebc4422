package resource

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// FactPath is where Facter finds external facts in every packaging when it runs as root. Debian's
// package searches no other directory.
const FactPath = "/etc/facter/facts.d/drover.json"

// Fact is an external fact for Facter, and thereby for Puppet. It describes what drover installed
// on the host, and changes only when the host changes.
type Fact struct {
	Host, Cluster, Role string
	// Versions are the versions of the installed components.
	Versions map[string]string
	// Own has one item, a wanted state, for each resource (file, service, ...) that drover manages on this host.
	// The fact contains a digest of them, and the time of the last change to any of them.
	Own []plan.Item
	// Among reports whether an item of Own is part of this run, which may cover only some resources. The fact
	// depends only on those items, but its digest covers all. nil means that all are part of the run.
	Among func(plan.ID) bool
	Now   func() time.Time // the clock for the time of the last change

	state string // the digest of Own, once computed
	// tells lists the items whose change causes the fact to be rewritten.
	tells []plan.ID
}

// WithDigest returns the fact with the digest of Own computed, so that it is computed only once.
func (f Fact) WithDigest() Fact {
	own := slices.Clone(f.Own)
	slices.SortFunc(own, func(a, b plan.Item) int { return strings.Compare(string(a.ID), string(b.ID)) })
	f.state, f.tells = DigestOf(own...), unread(own)
	if f.Among != nil {
		f.tells = slices.DeleteFunc(f.tells, func(id plan.ID) bool { return !f.Among(id) })
	}
	f.Own = nil // free the items, which add up in a large cluster
	return f
}

// FactID returns the ID of a host's fact.
func FactID(hostname string) plan.ID { return plan.NewID(hostname, "fact", "drover") }

// Item returns the wanted state of the fact file. It omits the time of the last change, which is only known
// when something changes.
func (f Fact) Item() plan.Item {
	if f.state == "" {
		f = f.WithDigest()
	}
	want := f.content().state()
	want["mode"], want["owner"] = modeText(0o644), ownerText("")
	return plan.Item{ID: FactID(f.Host), Want: want, Reflects: f.tells}
}

// unread returns the items that no other item reads. An item's Triggers are what it reads when it starts, such
// as a service's configuration file, and a change to one of them restarts it.
// So every change on the host also changes one of the returned items.
func unread(items []plan.Item) []plan.ID {
	read := map[plan.ID]bool{}
	for _, i := range items {
		for _, id := range i.Triggers {
			read[id] = true
		}
	}
	var out []plan.ID
	for _, i := range items {
		if !read[i.ID] {
			out = append(out, i.ID)
		}
	}
	return out
}

// factContent is the content of the fact.
type factContent struct {
	Cluster  string            `json:"cluster"`
	Role     string            `json:"role"`
	Versions map[string]string `json:"versions"`
	State    string            `json:"state"`   // the digest of Fact.Own
	Changed  string            `json:"changed"` // when drover last changed the host, in RFC 3339 format
}

func (f Fact) content() factContent {
	return factContent{Cluster: f.Cluster, Role: f.Role, Versions: f.Versions, State: f.state}
}

// state returns the content as key-value pairs, which a plan compares and shows to the user.
func (c factContent) state() plan.State {
	var versions []string
	for _, name := range slices.Sorted(maps.Keys(c.Versions)) {
		versions = append(versions, name+" "+c.Versions[name])
	}
	return plan.State{"cluster": c.Cluster, "role": c.Role, "versions": strings.Join(versions, ", "), "state": c.State}
}

func (c factContent) text() ([]byte, error) {
	text, err := json.MarshalIndent(map[string]factContent{"drover": c}, "", "  ")
	return append(text, '\n'), err
}

// Scope names what must be read from the host for Observe: the fact file.
func (f Fact) Scope() probe.Scope { return probe.Scope{Paths: []string{FactPath}} }

// Observe returns the content, mode and owner of the fact.
func (f Fact) Observe(_ context.Context, seen Observation) (plan.State, error) {
	snap, err := seen.snapshot(FactID(f.Host))
	if err != nil {
		return nil, err
	}
	file, err := fileState(snap, FactPath)
	if err != nil || file["mode"] == "" { // absent, or not a regular file
		return file, err
	}
	c, err := parseFact(snap.Texts[FactPath])
	if err != nil {
		return plan.State{"content": err.Error()}, nil //nolint:nilerr // a malformed file is a state, not a failure
	}
	s := c.state()
	s["mode"], s["owner"] = file["mode"], file["owner"]
	if s["mode"] == modeText(changingMode) {
		s["mode"] += ", left by an interrupted change"
	}
	return s, nil
}

// changingMode is the file mode of the fact while its host is being changed. After an interrupted run the mode
// remains, as a sign to the next run that the host may have changed. The file stays world-readable.
const changingMode = 0o444

//go:embed changing.sh
var changingScript host.Code

// Changing sets a host's fact file, if it exists, to changingMode. Call it before changing the host.
func Changing(ctx context.Context, w host.Writer) error {
	_, err := w.Run(ctx, host.Shell("drover-fact-changing", changingScript, FactPath, fmt.Sprintf("%04o", changingMode)))
	return err
}

// parseFact parses the fact. Content that drover did not write is an error.
func parseFact(text string) (factContent, error) {
	var have map[string]factContent
	if err := json.Unmarshal([]byte(text), &have); err != nil {
		return factContent{}, fmt.Errorf("it is not JSON that drover wrote")
	}
	c := have["drover"]
	again, err := c.text()
	if err == nil && !bytes.Equal(bytes.TrimSpace(again), []byte(strings.TrimSpace(text))) {
		err = fmt.Errorf("its format differs from what drover writes")
	}
	if _, terr := time.Parse(time.RFC3339, c.Changed); err == nil && terr != nil {
		err = fmt.Errorf("it lacks the time of the last change")
	}
	return c, err
}

// Files returns the fact with the current time as the time of the last change.
func (f Fact) Files(plan.Change) ([]host.File, error) {
	if f.state == "" {
		f = f.WithDigest()
	}
	c := f.content()
	c.Changed = f.Now().UTC().Format(time.RFC3339)
	text, err := c.text()
	return []host.File{{Path: FactPath, Content: text, FileMeta: host.FileMeta{Mode: 0o644}}}, err
}

// Apply writes the fact.
func (f Fact) Apply(ctx context.Context, w Env, c plan.Change) error { return write(ctx, w, f, c) }
