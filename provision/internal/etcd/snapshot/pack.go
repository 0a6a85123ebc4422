package snapshot

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// BackupDir is where a master keeps the newest backup that its Timer has made.
const BackupDir = Dir + "/" + backupSubdir

const backupSubdir = "backup"

// BackupSuffix ends the name of a backup's file.
const BackupSuffix = ".tar.age"

//go:embed describe.sh
var describeScript host.Code

// backupOf returns the path of the backup that has the snapshot in a file.
func backupOf(file string) string {
	return path.Join(path.Dir(file), backupSubdir, strings.TrimSuffix(path.Base(file), ".db")+BackupSuffix)
}

// makeBackup has Schedule.Pack write the backup of a snapshot, and then deletes the backup before it.
func (t *Timer) makeBackup(ctx context.Context, file string) error {
	if _, err := t.do(ctx, job{Verb: "pack", File: file, Pack: t.schedule.Pack}, deliveryLimit); err != nil {
		return fmt.Errorf("no backup was made of %s: %w", file, err)
	}
	return nil
}

// Describe verifies a snapshot that a master has kept. It returns what Take did, and the time that its name tells.
func Describe(ctx context.Context, master Runner, file string) (Taken, time.Time, error) {
	return describe(ctx, master, file, defaultLayout())
}

func describe(ctx context.Context, master Runner, file string, a layout) (Taken, time.Time, error) {
	at, err := time.Parse(nameLayout, path.Base(file))
	if err != nil {
		return Taken{}, at, fmt.Errorf("%s has not the name of a snapshot: %w", file, err)
	}
	res, err := master.Run(ctx, host.Shell("drover-etcd-snapshot-describe", functionsScript+describeScript, file, a.bin).Within(limit))
	if err != nil {
		return Taken{}, at, fmt.Errorf("verifying %s: %w", file, err)
	}
	t, err := parse(string(res.Stdout))
	t.Host, t.Path = master.Name(), file
	return t, at, err
}
