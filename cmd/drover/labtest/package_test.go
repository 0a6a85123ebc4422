package labtest

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// drover's package installs, runs and goes away without a trace on the Debian releases that
// hosts have.
func TestPackageOnMachines(t *testing.T) {
	suite.Need(t)
	dir, checkout := t.TempDir(), filepath.Dir(filepath.Dir(os.Getenv("DROVER"))) // of which that is bin/drover
	if r := labkit.Run(t, "", filepath.Join(checkout, ".ci/release"), dir, runtime.GOARCH, "deb"); r.Code != 0 {
		t.Fatal(r)
	}
	made, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil || len(made) != 1 {
		t.Fatalf("%v, %q", err, made)
	}
	content, err := os.ReadFile(made[0])
	if err != nil {
		t.Fatal(err)
	}
	c := begin(t, oneLab, shape{Masters: 1, Nodes: 1, Debian13: []string{"kube-node-1"}})
	for _, host := range c.hosts() {
		const named = "find / -xdev -iname '*drover*' | sort"
		before := c.ssh(t, host, named)
		if r := c.RunIn(t, string(content), "ssh", host, asRoot("cat > /tmp/package.deb && apt-get install -q -y /tmp/package.deb && rm /tmp/package.deb")); r.Code != 0 {
			t.Fatalf("%s: %s", host, r)
		}
		if out := c.ssh(t, host, "drover --version && drover help start && dpkg --verify drover"); !strings.HasPrefix(out, "drover v") || !strings.Contains(out, "Make your first cluster") {
			t.Errorf("%s: %s", host, out)
		}
		c.ssh(t, host, "apt-get purge -q -y drover")
		if after := c.ssh(t, host, named); after != before {
			t.Errorf("%s has after the purge\n%s\nand had before\n%s", host, after, before)
		}
	}
}
