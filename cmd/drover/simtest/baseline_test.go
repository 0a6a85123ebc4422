package simtest

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/droverctl/drover/provision/sim/fleettest"
)

var update = flag.Bool("update", false, "write what TestBaseline records now as what it wants")

// baseline is a small cluster, and commands whose plans and effects are recorded.
type baseline struct {
	masters, nodes int
	bigIP          bool
	bare           bool                   // there is no cluster yet
	before         func(*fleettest.Fleet) // what happens before the commands; may be nil
	commands       []string
}

// TestBaseline compares what commands do with testdata/baseline: the exit code, the changes and their
// order, what differs afterwards on the hosts, in the API, in etcd and on the BIG-IP, and which commands
// each host was sent. Messages are not compared, only how many warnings and errors there are.
//
// A difference is a fault, or it is intended. An intended one is recorded with
// `go test ./cmd/drover/simtest -update`, and the commit that makes it lists it.
func TestBaseline(t *testing.T) {
	const dir = "testdata/baseline"
	cases := baselines()
	recorded, err := filepath.Glob(dir + "/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range recorded {
		if _, known := cases[strings.TrimSuffix(filepath.Base(file), ".txt")]; !known {
			t.Errorf("%s belongs to no case: delete it", file)
		}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := c.record(t)
			file := filepath.Join(dir, name+".txt")
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if d := diff.Diff(file, want, "now", []byte(got)); len(d) > 0 {
				t.Errorf("%s", d)
			}
		})
	}
}

// controllerVersion matches the version of drover itself, which each commit changes, after what precedes it.
var controllerVersion = regexp.MustCompile(`(drover-controller(?:/|/current .* -> |"[^}\n]*"version":"| .*"version":"))v\d[\w.+-]*`)

func (c baseline) record(t *testing.T) string {
	f := fleettest.New(t, drover, fleettest.Config{Masters: c.masters, Nodes: c.nodes})
	if c.bigIP {
		f.AddBigIP("f5-a", "10.90.9.5")
	}
	r := recorder{fleet: f}
	if !c.bare {
		if out, err := r.command("apply", "--auto-approve").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if c.before != nil {
		c.before(f)
	}
	r.now = r.state()
	for _, command := range c.commands {
		r.run(t, strings.Fields(command)...)
	}
	return controllerVersion.ReplaceAllString(r.out.String(), "${1}VERSION")
}
