package etcd

import (
	"errors"
	"testing"
)

func TestConfirms(t *testing.T) {
	two := []Side{{Members: []string{"a", "b"}}}
	for name, c := range map[string]struct {
		found   Agreement
		staying []string
		want    bool
	}{
		"they agree":                     {Agreement{Sides: two}, []string{"a", "b"}, true},
		"the one that failed leaves":     {Agreement{Sides: two, Err: errors.New("c: timeout")}, []string{"a", "b"}, true},
		"the one that failed stays":      {Agreement{Sides: two, Err: errors.New("c: timeout")}, []string{"c", "a", "b"}, false},
		"none was compared":              {Agreement{Err: errors.New("timeout")}, []string{"a", "b"}, false},
		"one has none to be compared to": {Agreement{Err: errors.New("timeout")}, []string{"a"}, true},
		"one that leaves differs":        {Agreement{Sides: append(two, Side{Members: []string{"c"}})}, []string{"a", "b"}, false},
	} {
		if got := c.found.Confirms(c.staying); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
