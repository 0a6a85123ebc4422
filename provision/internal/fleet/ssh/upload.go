package ssh

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// stagedPrefix starts the output line that names the staging directory. A shell may print other lines first.
const stagedPrefix = "drover-staged: "

// stageScript creates a staging directory next to the destination, private to the login user, and removes it when stdin is closed or
// the connection breaks. It first removes staging directories left by a power loss. The parent belongs to root, so only root can
// replace the directory.
//
//go:embed stage.sh
var stageScript host.Code

// placeScript moves an uploaded file to its destination. Root first takes ownership of the staging directory, so that its entries
// cannot change. The login user may still have the file open, so root copies it and verifies the copy. mktemp creates the copy,
// so root never writes to a file that the user prepared.
//
//go:embed place.sh
var placeScript host.Code

const (
	// stageLimit bounds the life of a staging directory. It is a last resort: a stalled upload ends much earlier.
	stageLimit = 24 * time.Hour
	// placeLimit bounds copying and hashing on the host.
	placeLimit = 10 * time.Minute
)

// Upload sends a file over SFTP to a staging directory, because SFTP runs as the login user. Root then moves it into place. A
// connection uploads one file at a time: more would share the same bandwidth and use up sessions.
func (w *Writer) Upload(ctx context.Context, path string, content host.Content, meta host.FileMeta) error {
	if err := w.checkPath(path); err != nil {
		return err
	}
	select {
	case w.uploads <- struct{}{}:
		defer func() { <-w.uploads }()
	case <-ctx.Done():
		return w.unreachable("waiting to upload "+path, context.Cause(ctx))
	}
	return w.withStagingDir(ctx, path, func(dir string) error {
		if err := w.send(ctx, "uploading "+path+" by way of "+dir, dir+"/sent", content); err != nil {
			return err
		}
		args := append([]string{dir, path}, attributes(meta, content.Size)...)
		cmd := host.Shell("drover-place", placeScript, append(args, content.SHA256)...).Within(placeLimit)
		_, err := w.change(ctx, task{Cmd: cmd, text: "put " + host.Quote(path) + " into place"})
		return err
	})
}

// withStagingDir calls use with a staging directory that the login user can write to. The directory is always removed afterwards.
func (w *Writer) withStagingDir(ctx context.Context, path string, use func(dir string) error) error {
	// stageScript keeps running while the directory is in use. made receives the directory's path. Closing over
	// closes the script's stdin, so that it removes the directory. ended receives the script's result.
	made, over, ended := make(chan string, 1), make(chan struct{}), make(chan error, 1)
	keeper := task{
		Cmd:  host.Shell("drover-stage", stageScript, path, w.hop.User).Within(stageLimit),
		text: "stage " + host.Quote(path), hold: over, linePrefix: stagedPrefix, onLine: func(dir string) { made <- dir },
	}
	kept, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := w.opts.Factor.Times(defaultLimit)
	late := time.AfterFunc(limit, func() { cancel(fmt.Errorf("no directory within %s", limit)) })
	defer late.Stop()
	go func() {
		_, err := w.change(kept, keeper)
		ended <- err
	}()
	var err error
	select {
	case dir := <-made:
		late.Stop()
		err = use(dir)
	case err = <-ended:
		if err == nil {
			err = fmt.Errorf("%s: %s: it ended and named no directory", w.hop.Name, keeper.text)
		}
		return err
	}
	close(over)
	stuck := time.AfterFunc(limit, func() { cancel(fmt.Errorf("its directory is not removed within %s", limit)) })
	defer stuck.Stop()
	end := <-ended
	var failed *host.ExitError
	if err == nil || errors.As(end, &failed) { // otherwise both errors have the same cause
		err = errors.Join(err, end)
	}
	return err
}
