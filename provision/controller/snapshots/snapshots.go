// Package snapshots is the loop that takes snapshots of etcd by a timer. Only the leader runs it, so that the disk of
// one member is busy at a time; while etcd is full there is no leader, and all masters do. Package snapshot has the rules.
package snapshots

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/controller/loop"
	"github.com/droverctl/drover/provision/internal/etcd/snapshot"
	"github.com/droverctl/drover/provision/internal/machine/local"
)

// Schedule says when snapshots are taken, and where they go.
type Schedule struct {
	Every     time.Duration // 0 means never
	Directory string        // gets copies, if it is set
	Command   []string      // is run with the path of each snapshot as its last argument, if it is set
	// Recipients are public keys. With any, Directory and Command get backups that are encrypted for them.
	Recipients []string
}

// New returns the loop.
func New(env loop.Env, s Schedule) loop.Loop {
	started := time.Now()
	var timer *snapshot.Timer // outlasts a term, so that nothing is delivered twice
	return loop.NewChore(env, "snapshots", "EtcdSnapshotFailed", func(ctx context.Context, m loop.Master) error {
		if s.Every <= 0 {
			return nil
		}
		if timer == nil {
			// With the UID, a cluster never prunes the copies of an earlier one that had its name.
			schedule := snapshot.Schedule{Every: s.Every, Directory: s.Directory, Cluster: fmt.Sprintf("%s-%.8s", m.Cluster, m.UID), Command: s.Command}
			schedule.Pack, schedule.Compare = packCommand(s.Recipients), snapshot.CompareHere
			schedule.Worker = []string{manifests.ControllerProgram, JobCommand}
			master := local.Service{Host: local.Host(m.Host), Unit: "drover-snapshot.service", Parent: manifests.ControllerUnit, Dir: "/run/" + manifests.ControllerName}
			timer = snapshot.NewTimer(schedule, master, started)
		}
		now := time.Now()
		taken, err := timer.Tick(ctx, now)
		if timer.FailedAt(now) { // another master may have a healthy etcd and room on its disk
			return loop.UnfitError{Err: err}
		}
		if taken != nil {
			m.Report("EtcdSnapshotTaken", "took a snapshot of etcd: "+taken.String())
		}
		return err
	})
}

// JobCommand is the command of drover that calls Work. The loop runs it outside the controller's sandbox.
const JobCommand = "snapshot-job"

// Work takes, packs or copies a snapshot as the loop has asked with request, and writes the outcome to out.
func Work(ctx context.Context, request string, out io.Writer) error {
	return snapshot.Work(ctx, request, out)
}

// packCommand returns the command that makes a backup for the recipients, or nil if there are none.
func packCommand(recipients []string) []string {
	if len(recipients) == 0 {
		return nil
	}
	command := []string{manifests.ControllerProgram, "backup", "pack"}
	for _, key := range recipients {
		command = append(command, "--recipient="+key)
	}
	return command
}
