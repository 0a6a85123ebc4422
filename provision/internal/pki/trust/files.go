package trust

import (
	"bytes"
	"fmt"
)

// FromFiles returns the bundle that consists of these contents, by their path on a master. It checks them as Parse
// does, and ignores paths that are not in Files.
func FromFiles(contents map[string][]byte) (*Bundle, error) {
	var out bytes.Buffer
	for _, f := range Files() {
		fmt.Fprintf(&out, "%s%s\n%s\n", marker, f.Path, contents[f.Path])
	}
	fmt.Fprintf(&out, "%send\n", marker)
	return Parse(out.Bytes())
}
