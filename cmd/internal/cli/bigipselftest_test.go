package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/operation/selfcheck"
)

func TestTheGuideListsWhatIsUnproven(t *testing.T) {
	page, err := os.ReadFile("../guide/selftest.md")
	for _, step := range selfcheck.Unproven() {
		if row := "| " + step[0] + " | " + step[1] + " |"; !strings.Contains(string(page), row) {
			t.Errorf("it lacks %s (%v)", row, err)
		}
	}
}
