package hosttest

import (
	"encoding/base64"
	"fmt"
	"strconv"

	"github.com/droverctl/drover/provision/host"
)

// fileContents simulates the script that reads files from a host so that a plan can show diffs. Its arguments
// are a size limit and the paths. It prints each file in base64, truncated to the limit.
func fileContents(s *State, c Call) host.Result {
	limit, err := strconv.Atoi(c.Argv[1])
	if err != nil {
		return host.Result{Exit: 1, Stderr: []byte(err.Error())}
	}
	var out []byte
	for _, path := range c.Argv[2:] {
		content := []byte(s.Files[s.Entry(path)].Content)
		out = fmt.Appendf(out, "@@drover-contents@@ file\n%s\n", base64.StdEncoding.EncodeToString(content[:min(len(content), limit)]))
	}
	return host.Result{Stdout: append(out, "@@drover-contents@@ end\n"...)}
}
