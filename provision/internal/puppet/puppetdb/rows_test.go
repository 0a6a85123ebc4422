package puppetdb

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/iotest"
)

// PuppetDB streams its answer, so that the first piece can be the opening bracket alone.
func TestRowsThatArriveByteByByte(t *testing.T) {
	var got []string
	err := rows(iotest.OneByteReader(strings.NewReader(`[{"a":1}, {"b":2}]`)), func(row json.RawMessage) error {
		got = append(got, string(row))
		return nil
	})
	if err != nil || strings.Join(got, " ") != `{"a":1} {"b":2}` {
		t.Errorf("%q, %v", got, err)
	}
}
