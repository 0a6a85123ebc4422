package plandetails

import (
	"context"
	_ "embed"
	"encoding/base64"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/plan"
)

const (
	maxFileSize = 32 << 10         // bytes; several times the size of the files that drover renders
	readTimeout = 10 * time.Second // for all hosts together
	maxReaders  = 128              // hosts that are read at once
)

// readScript prints the first $1 bytes of each file named by the other arguments. The content is
// base64-encoded so that it cannot be mistaken for the marker line that separates the files.
//
//go:embed read.sh
var readScript host.Code

const marker = "@@drover-contents@@ "

// changesPublicFile reports whether a change replaces the content of a regular file that is world-readable
// both before and after. Other files, such as kubeconfigs, may hold secrets and are never read.
func changesPublicFile(c *plan.Change) bool {
	return c.Before["content"] != c.Want["content"] && worldReadable(c.Before) && worldReadable(c.Want)
}

func worldReadable(s plan.State) bool {
	mode, err := strconv.ParseUint(s["mode"], 8, 32)
	return err == nil && mode&0o004 != 0
}

// readCurrent fetches the current content of the files that a plan changes, so that the plan can show
// diffs. It reads each distinct content from one host, and returns the contents by digest. The digests are
// computed locally, so a file that was truncated or has changed since planning is never used, and no host
// can forge the content of another.
func readCurrent(ctx context.Context, edits []edit, reader func(string) host.Reader) map[string]string {
	paths, requested := map[string][]string{}, map[string]bool{}
	for _, e := range edits {
		if !requested[e.currentDigest()] && reader(e.file.Host) != nil {
			requested[e.currentDigest()] = true
			paths[e.file.Host] = append(paths[e.file.Host], e.file.Path)
		}
	}
	ctx, cancel := wait.WithTimeout(ctx, readTimeout)
	defer cancel()
	contents := map[string]string{}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(maxReaders)
	for name := range paths {
		g.Go(func() error {
			files, err := readFiles(ctx, reader(name), paths[name])
			mu.Lock()
			defer mu.Unlock()
			for _, content := range files {
				contents[host.Digest(content)] = string(content)
			}
			return err
		})
	}
	_ = g.Wait() // diffs are optional, and the failed command is in the run's log
	return contents
}

func readFiles(ctx context.Context, h host.Reader, paths []string) ([][]byte, error) {
	cmd := host.Shell("drover-contents", readScript, append([]string{strconv.Itoa(maxFileSize)}, paths...)...)
	out, err := host.Query(ctx, h, "reading files", cmd, func(res host.Result) (host.Output, error) { return res.Output(marker) })
	if err != nil {
		return nil, err
	}
	var files [][]byte
	for _, s := range out.Sections {
		if content, err := base64.StdEncoding.DecodeString(s.Body); err == nil && len(content) <= maxFileSize {
			files = append(files, content)
		}
	}
	return files, nil
}
