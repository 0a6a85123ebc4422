package placement_test

import (
	"flag"
	"testing"

	_ "pgregory.net/rapid" // defines the flag

	"github.com/droverctl/drover/inventory/tiertest"
)

// Each drawn example is a cluster, which is slow. So 30 are drawn, or 300 in the soak, unless -rapid.checks is given.
func TestMain(m *testing.M) {
	checks := "30"
	if tiertest.IsSoak() {
		checks = "300"
	}
	if err := flag.Set("rapid.checks", checks); err != nil {
		panic(err)
	}
	m.Run()
}
