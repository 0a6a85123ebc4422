package kubeconfigfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	v1 "k8s.io/client-go/tools/clientcmd/api/v1"
	"sigs.k8s.io/yaml"

	"github.com/droverctl/drover/cmd/internal/atomicfile"
)

// File is a kubeconfig file to which a Login (a cluster, a user and a context) can be added.
type File struct {
	Path string
	// HasCurrent reports that another file that kubectl reads has a current context.
	HasCurrent bool
}

// Default selects among the files that kubectl reads. It prefers one that already has an entry of
// this name, so that a login is renewed in place. Otherwise it returns the file that `kubectl
// config` writes: the first existing one in $KUBECONFIG, or ~/.kube/config.
func Default(name string) (File, error) {
	options := clientcmd.NewDefaultPathOptions()
	file, found := File{Path: options.GetDefaultFilename()}, false
	for _, path := range options.GetLoadingPrecedence() {
		config, err := read(path)
		if err != nil {
			return File{}, err
		}
		has := config.Contexts[name] != nil || config.Clusters[name] != nil || config.AuthInfos[name] != nil
		if has && !found {
			file.Path, found = path, true
		}
		file.HasCurrent = file.HasCurrent || config.CurrentContext != ""
	}
	return file, nil
}

// Check returns an error if the file exists but is not a kubeconfig that Merge can rewrite.
func (f File) Check() error {
	_, err := read(f.Path)
	return err
}

// Outcome is what a merge did.
type Outcome struct {
	Renewed bool // the file had the context before
	Current bool // there was no current context, and now it is this one
}

// Merge adds or renews a login, and creates the file if necessary. Other entries are preserved;
// comments are not. It takes kubectl's lock and replaces the file atomically, with mode 0600.
//
// It returns a *ConflictError if an entry of the same name belongs to another cluster. After any
// error the file is unchanged.
func (f File) Merge(ctx context.Context, l Login) (Outcome, error) {
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o700); err != nil {
		return Outcome{}, err
	}
	unlock, err := lock(ctx, f.Path)
	if err != nil {
		return Outcome{}, err
	}
	defer unlock()
	config, err := read(f.Path)
	if err != nil {
		return Outcome{}, err
	}
	if conflicts := l.conflicts(config, filepath.Dir(f.Path)); len(conflicts) > 0 {
		return Outcome{}, &ConflictError{File: f.Path, Name: l.Name, Conflicts: conflicts}
	}
	out := Outcome{Renewed: config.Contexts[l.Name] != nil}
	l.addTo(config)
	// If there are other contexts, the user may have unset the current one on purpose.
	if config.CurrentContext == "" && !f.HasCurrent && len(config.Contexts) == 1 {
		config.CurrentContext, out.Current = l.Name, true
	}
	content, err := clientcmd.Write(*config)
	if err != nil {
		return Outcome{}, fmt.Errorf("%s: %w", f.Path, err)
	}
	if err := atomicfile.Write(f.Path, content, 0o600); err != nil {
		return Outcome{}, fmt.Errorf("%s was not changed: %w", f.Path, err)
	}
	return out, nil
}

// read reads a file; one that does not exist is empty. It refuses a file with content
// that would be lost when it is written again.
func read(path string) (*api.Config, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return api.NewConfig(), nil
	}
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", path)
	}
	var content []byte
	if err == nil {
		content, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, fmt.Errorf("the kubeconfig cannot be read: %w", err)
	}
	config, err := clientcmd.Load(content)
	if err != nil { // the error for a duplicate name lists all entries, with keys and tokens
		what, _, _ := strings.Cut(err.Error(), " in list: ")
		err = errors.New(what)
	}
	if err == nil {
		// clientcmd.Load ignores unknown fields, so rewriting the file would drop them.
		err = yaml.UnmarshalStrict(content, &v1.Config{})
	}
	if err != nil {
		return nil, fmt.Errorf("%s is not a kubeconfig that can be added to: correct it, or name another file: %w", path, err)
	}
	return config, nil
}

// lockLimit is how long to wait for another program's lock.
const lockLimit = 5 * time.Second

// lock takes the lock file that kubectl and client-go use.
func lock(ctx context.Context, path string) (unlock func(), err error) {
	name := path + ".lock"
	again, limit := time.NewTicker(50*time.Millisecond), time.NewTimer(lockLimit)
	defer again.Stop()
	defer limit.Stop()
	for {
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL, 0)
		if err == nil {
			f.Close()
			return func() { _ = os.Remove(name) }, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-limit.C:
			return nil, fmt.Errorf("%s was not changed: another program locks it; if none does, remove %s", path, name)
		}
	}
}
