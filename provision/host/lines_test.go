package host

import (
	"errors"
	"maps"
	"slices"
	"testing"
)

func TestPairs(t *testing.T) {
	got := Pairs("a=1\n\nno pair\n b=x=y \r\nempty=\na=2")
	if want := map[string]string{"a": "2", "b": "x=y", "empty": ""}; !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEachLine(t *testing.T) {
	var got []string
	stop := errors.New("stop")
	err := EachLine("a \n\n \t\n b\nlast\nunseen", func(line string) error {
		got = append(got, line)
		if line == "last" {
			return stop
		}
		return nil
	})
	if want := []string{"a ", " b", "last"}; err != stop || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q and the error of the last line", got, err, want)
	}
}
