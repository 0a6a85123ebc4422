package support

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision"
)

// Archive is the content of a support archive.
type Archive struct {
	provision.Support
	Cluster *inventory.Cluster
	Version view.Version
	Made    time.Time
	Clean   func(string) string // removes secrets
}

// Name returns the name of the archive's only directory.
func Name(cluster string, made time.Time) string {
	return "drover-support-" + cluster + "-" + made.UTC().Format("20060102T150405Z")
}

// file is a file of the archive, and what prints it.
type file struct {
	name string
	show func(view.View) error
}

// Write writes the archive as a tar file, compressed with gzip.
func (a Archive) Write(w io.Writer) error {
	packed := gzip.NewWriter(w)
	files := tar.NewWriter(packed)
	for _, f := range a.files() {
		var b strings.Builder
		if err := f.show(view.View{Out: &b, Err: &b, Clean: a.Clean}); err != nil {
			fmt.Fprintf(&b, "\nthe rest could not be shown: %v\n", err)
		}
		text := a.Clean(b.String())
		header := tar.Header{Name: path.Join(Name(a.Cluster.Name, a.Made), f.name), Mode: 0o600, Size: int64(len(text)), ModTime: a.Made.Truncate(time.Second)}
		if err := files.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := io.WriteString(files, text); err != nil {
			return err
		}
	}
	return errors.Join(files.Close(), packed.Close())
}

func (a Archive) files() []file {
	all := []file{
		text("README.txt", a.readme()),
		{"version.txt", func(v view.View) error { return v.Version(a.Version, view.Text) }},
		{"inventory.txt", func(v view.View) error { return v.Inventory(withoutArguments(*a.Cluster), view.Text) }},
	}
	both := func(name string, show func(view.View, view.Format) error) {
		all = append(all,
			file{name + ".txt", func(v view.View) error { return show(v, view.Text) }},
			file{name + ".json", func(v view.View) error { return show(v, view.JSON) }})
	}
	both("facts", func(v view.View, f view.Format) error { return v.Facts(a.Facts, f) })
	if a.Status != nil {
		both("status", func(v view.View, f view.Format) error { return v.Status(*a.Status, f) })
		all = append(all, file{"bgp-status.txt", func(v view.View) error { return v.BGP(a.Status.BGP, view.Text) }})
	}
	if a.Services != nil {
		both("bigip-services", func(v view.View, f view.Format) error { return v.Services(*a.Services, f) })
	}
	if a.Plan != nil {
		all = append(all, file{"plan.txt", func(v view.View) error {
			for _, w := range a.Warnings {
				v.Warn("%s", w)
			}
			return v.Plan(*a.Plan, view.Text)
		}})
	}
	running := ""
	if a.Lock != nil {
		all = append(all, file{"lock.txt", func(v view.View) error { return v.Lock(*a.Lock, view.Text) }})
		if a.Lock.Held {
			running = a.Lock.Entry.Run
		}
	}
	if a.Runs != nil {
		both("history", func(v view.View, f view.Format) error { return v.History(a.Runs, running, f) })
	}
	for _, j := range a.Journals {
		all = append(all, text(path.Join("journals", j.Host, strings.TrimSuffix(j.Unit, ".service")+".log"), j.Text))
	}
	return all
}

func text(name, content string) file {
	return file{name, func(v view.View) error {
		_, err := io.WriteString(v.Out, content)
		return err
	}}
}

// withoutArguments hides the arguments of the operator's snapshot command, which may be a login.
func withoutArguments(c inventory.Cluster) *inventory.Cluster {
	if command := c.Etcd.SnapshotCommand; len(command) > 1 {
		c.Etcd.SnapshotCommand = []string{command[0], "***"}
	}
	return &c
}

func (a Archive) readme() string {
	var b strings.Builder
	fmt.Fprintf(&b, `The cluster %s at %s, as "drover support" read it.

Begin with status.txt. Each file is named after the drover command that prints it.
journals/ has the last entries of drover's units on masters, and on troubled or named hosts.
*** stands where a secret was, or may have been. Names and addresses are not hidden.

`, a.Cluster.Name, a.Made.UTC().Format(time.RFC3339))
	if len(a.Gaps) == 0 {
		return b.String() + "Everything was read.\n"
	}
	b.WriteString("Not read:\n")
	for _, g := range a.Gaps { // cleaned one by one: a key without its end would hide all that follow
		fmt.Fprintf(&b, "  %s: %s\n", g.What, strings.ReplaceAll(a.Clean(g.Why.Error()), "\n", "\n    "))
	}
	return b.String()
}
