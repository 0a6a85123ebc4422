package ssh

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"io"
	"strconv"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/listing"
)

// writeFiles replaces several files. Its arguments are the number of files, then the path, mode, owner and size of each. stdin
// holds the concatenated contents. If they are too short, the connection broke, and no file is replaced. A new host gets about
// fifty files at once, so the script starts only two processes per file and batches the rest.
//
//go:embed write.sh
var writeFiles host.Code

// WriteFiles replaces several files with one command.
func (w *Writer) WriteFiles(ctx context.Context, files []host.File) error {
	if len(files) == 0 {
		return nil
	}
	_, err := w.writeFiles(ctx, files, writeFiles)
	return err
}

// WriteFilesThen replaces several files and then runs probe, a read-only script that reports the host's state.
// Doing both in one command saves a round trip. It returns the command's stdout.
func (w *Writer) WriteFilesThen(ctx context.Context, files []host.File, probe host.Code) ([]byte, error) {
	return w.writeFiles(ctx, files, writeFiles+host.Then(probe))
}

func (w *Writer) writeFiles(ctx context.Context, files []host.File, script host.Code) ([]byte, error) {
	argv := host.Shell("drover-write-files", script, strconv.Itoa(len(files))).Argv
	contents, paths := make([]io.Reader, 0, len(files)), make([]string, 0, len(files))
	for _, f := range files {
		if err := w.checkPath(f.Path); err != nil {
			return nil, err
		}
		argv = append(append(argv, f.Path), attributes(f.FileMeta, int64(len(f.Content)))...)
		contents, paths = append(contents, bytes.NewReader(f.Content)), append(paths, host.Quote(f.Path))
	}
	res, err := w.change(ctx, task{Cmd: host.Cmd{Argv: argv, Stdin: io.MultiReader(contents...)}, text: "write " + listing.Short(paths, 1)})
	return res.Stdout, err
}

// WriteFile replaces a file atomically, even if the connection breaks.
func (w *Writer) WriteFile(ctx context.Context, path string, content []byte, meta host.FileMeta) error {
	return w.WriteFiles(ctx, []host.File{{Path: path, Content: content, FileMeta: meta}})
}

// checkPath returns an error unless path is the absolute path of a file.
func (c *Conn) checkPath(path string) error {
	if path == "" || path[0] != '/' || path[len(path)-1] == '/' {
		return fmt.Errorf("%s: writing %q: not an absolute name of a file", c.hop.Name, path)
	}
	return nil
}

// attributes formats mode, owner and size as script arguments.
func attributes(meta host.FileMeta, size int64) []string {
	return []string{fmt.Sprintf("%04o", meta.Mode.Perm()), cmp.Or(meta.Owner, "root:root"), strconv.FormatInt(size, 10)}
}
