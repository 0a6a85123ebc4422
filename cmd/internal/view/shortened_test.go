package view

import (
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/diag"
)

func TestAFixIsNeverCut(t *testing.T) {
	long := strings.Repeat("x", 2*maxReasonLength)
	fix := "run `" + long + "`"
	for _, text := range []string{diag.FixInline.Join(long, fix), "  " + diag.FixLabel + fix} {
		if got := shortened(text); !strings.HasSuffix(got, fix) || strings.Count(got, long) != 1 {
			t.Errorf("got %s", got)
		}
	}
}
