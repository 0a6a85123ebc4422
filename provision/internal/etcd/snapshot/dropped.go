package snapshot

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"time"

	"github.com/droverctl/drover/provision/host"
)

// DroppedDir has the data of a master that differed from those that a recovery went on with. Nothing there is pruned.
const DroppedDir = Dir + "/dropped"

// databaseScript copies etcd's database file.
//
//go:embed database.sh
var databaseScript host.Code

// KeepDropped saves a master's data in DroppedDir, and returns the file. If its etcd serves, that is a verified snapshot.
// Otherwise it is a copy of the database, which has no digest at its end.
func KeepDropped(ctx context.Context, master Runner, now time.Time, serves bool) (string, error) {
	a := defaultLayout()
	a.dir = DroppedDir
	if _, err := master.Run(ctx, host.Cmd{Argv: []string{"mkdir", "-p", "-m", "700", "--", Dir}}); err != nil {
		return "", err
	}
	return keepDropped(ctx, master, now, serves, a)
}

func keepDropped(ctx context.Context, master Runner, now time.Time, serves bool, a layout) (string, error) {
	if a.keepAll = true; serves {
		t, err := take(ctx, master, now, a)
		return t.Path, err
	}
	to := path.Join(a.dir, now.UTC().Format(nameLayout))
	_, err := master.Run(ctx, host.Shell("drover-etcd-database-keep", functionsScript+databaseScript, a.db, to).Within(limit))
	if err != nil {
		return "", fmt.Errorf("%s: etcd's database was not saved: %w", master.Name(), err)
	}
	return to, nil
}
