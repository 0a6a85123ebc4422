package snapshot

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/etcd"
)

// Dir is where masters keep snapshots.
const Dir = "/var/lib/drover/etcd-snapshots"

// A master retains the newest Keep snapshots, plus the day's first snapshot for the last KeepDays days on
// which any was taken.
const (
	Keep     = 5
	KeepDays = 14
)

// Taken describes an etcd snapshot that was taken and verified on a master.
type Taken struct {
	Host     string `json:"host"`
	Path     string `json:"path"`
	Size     int64  `json:"size"`
	SHA256   string `json:"sha256"` // of the file
	Hash     uint32 `json:"hash"`   // from `etcdutl snapshot status`
	Revision int64  `json:"revision"`
	Keys     int    `json:"keys"`
	Version  string `json:"version,omitempty"` // of etcd's storage
	// Doubt says whose data these are, if etcd's members differed or could not be compared.
	Doubt string `json:"doubt,omitempty"`
}

// Given returns t with the Doubt that follows from a comparison of the members.
func (t Taken) Given(a etcd.Agreement) Taken {
	if a.InDoubt() {
		t.Doubt = fmt.Sprintf("it holds the data of %s, and no older one was pruned: %s", strings.Join(a.SideOf(t.Host), ", "), a)
	}
	return t
}

// String returns the snapshot's location, revision and size, and any doubt.
func (t Taken) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%s:%s: revision %d, %d keys, %d bytes; %s", t.Host, t.Path, t.Revision, t.Keys, t.Size, t.Doubt), "; ")
}

//go:embed snapshot.sh
var takeScript host.Code

// pruneScript defines prune, which deletes the snapshots in $dir that are not kept, after $name has arrived there.
//
//go:embed prune.sh
var pruneScript host.Code

// functionsScript defines the shell functions that the scripts share.
//
//go:embed functions.sh
var functionsScript host.Code

// nameLayout is the name of a snapshot's file, as a layout of its time in UTC.
const nameLayout = "etcd-20060102T150405.000Z.db"

// Runner runs commands on a master. An exit code other than 0 is a *host.ExitError.
type Runner interface {
	Name() string
	Run(ctx context.Context, c host.Cmd) (host.Result, error)
}

// limit is the timeout of a snapshot, which may write gigabytes to a disk that etcd is also using.
const limit = 10 * time.Minute

// layout holds the locations on a master: the directories of the snapshots, of etcd's binaries and of its
// certificates, etcd's database file, and its client URL.
type layout struct {
	dir, bin, pki, db, endpoint string
	keepAll                     bool // nothing is pruned
}

// keep returns $keep of prune.sh.
func (a layout) keep() string {
	if a.keepAll {
		return "all"
	}
	return strconv.Itoa(Keep)
}

func defaultLayout() layout {
	return layout{
		dir: Dir, bin: manifests.EtcdBinDir, pki: manifests.PKIDir + "/etcd",
		db: manifests.EtcdDataDir + "/member/snap/db", endpoint: fmt.Sprintf("https://127.0.0.1:%d", manifests.EtcdClientPort),
	}
}

// Take takes a snapshot of etcd on a master. While the members' agreement is in doubt it prunes nothing: an older
// snapshot may be the last with the right data.
func Take(ctx context.Context, master host.Writer, now time.Time, members etcd.Agreement) (Taken, error) {
	a := defaultLayout()
	a.keepAll = members.InDoubt()
	t, err := take(ctx, master, now, a)
	return t.Given(members), err
}

// TakeOnAny tries the masters in order and returns the first snapshot that is taken. If none is, the error has each
// master's reason.
func TakeOnAny(ctx context.Context, masters []host.Writer, now func() time.Time, members etcd.Agreement) (Taken, error) {
	errs := []error{errors.New("no master could take a snapshot of etcd (`drover status` shows etcd, `drover facts` the free room on disks)")}
	for _, master := range masters {
		t, err := Take(ctx, master, now(), members)
		if err == nil {
			return t, nil
		}
		if ctx.Err() != nil {
			return Taken{}, context.Cause(ctx)
		}
		errs = append(errs, err)
	}
	return Taken{}, errors.Join(errs...)
}

// take runs snapshot.sh.
func take(ctx context.Context, master Runner, now time.Time, a layout) (Taken, error) {
	name := now.UTC().Format(nameLayout)
	args := []string{a.dir, name, a.keep(), strconv.Itoa(KeepDays), a.bin, a.pki, a.db, a.endpoint}
	res, err := master.Run(ctx, host.Shell("drover-etcd-snapshot", functionsScript+pruneScript+takeScript, args...).Within(limit))
	if exit := (*host.ExitError)(nil); errors.As(err, &exit) {
		return Taken{}, fmt.Errorf("%s: no snapshot of etcd was taken: %s", master.Name(), strings.TrimSpace(exit.Stderr))
	}
	if err != nil {
		return Taken{}, err
	}
	t, err := parse(string(res.Stdout))
	if err != nil {
		return Taken{}, fmt.Errorf("%s: a snapshot of etcd: %w", master.Name(), err)
	}
	t.Host, t.Path = master.Name(), path.Join(a.dir, name)
	return t, nil
}

// marker starts each section header in the output of snapshot.sh.
const marker = "@@drover-snapshot@@ "

// parse parses the output of snapshot.sh.
func parse(text string) (Taken, error) {
	var t Taken
	out, err := host.ParseOutput(marker, text, "status", "file")
	if err != nil {
		return t, err
	}
	for _, s := range out.Sections {
		switch s.Name {
		case "status":
			var status struct {
				Hash     uint32
				Revision int64
				TotalKey int
				Version  string
			}
			if err := json.Unmarshal([]byte(s.Args), &status); err != nil {
				return t, fmt.Errorf("what etcdutl says of it: %w", err)
			}
			t.Hash, t.Revision, t.Keys, t.Version = status.Hash, status.Revision, status.TotalKey, status.Version
		case "file":
			if _, err := fmt.Sscan(s.Args, &t.Size, &t.SHA256); err != nil {
				return t, fmt.Errorf("%q: %w", s.Args, err)
			}
		}
	}
	if len(t.SHA256) != 64 || t.Revision == 0 && t.Keys > 0 {
		return t, errors.New("its digest or its revision is missing")
	}
	return t, nil
}
