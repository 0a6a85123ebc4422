package probe

import (
	"fmt"
	"testing"
)

// Hosts with the same scope get the same script, and no host gets that of another scope.
func TestProberSharesScripts(t *testing.T) {
	var p Prober
	scopes := []Scope{{Paths: []string{"/a"}}, {Paths: []string{"/a"}, BIRD: true}, {Trees: []string{"/a"}}, {Units: []string{"/a"}}, {}}
	for i := range mostRecent {
		scopes = append(scopes, Scope{Sysctls: []string{fmt.Sprint("net.", i)}})
	}
	for range 2 {
		for _, s := range scopes {
			if got := p.script(s).text; got != s.Script() || p.script(s).text != got {
				t.Errorf("%+v has another script:\n%s", s, got)
			}
		}
	}
	if len(p.recent) != mostRecent {
		t.Errorf("%d scripts are kept, want %d", len(p.recent), mostRecent)
	}
}
