package etcdquota

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/etcd"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/internal/wait"
	"github.com/droverctl/drover/provision/listing"
)

// Alarm says what the alarm NOSPACE means.
const Alarm = "etcd raises NOSPACE, so the cluster can be read but not changed"

// AlarmWithFix is Alarm for commands that have not read the sizes.
const AlarmWithFix = Alarm + string(diag.FixInline) + "`drover etcd defrag`"

// MakeRoom is the fix if objects fill the database.
const MakeRoom = "delete objects that are not needed, or raise quota-backend-bytes in the extra_args of the inventory's etcd block and run " +
	"`drover apply`; then run `drover etcd defrag` (see `drover help etcd`)"

// Fullest returns the member whose file takes the largest part of its quota. It is zero if no member told its quota.
func Fullest(members []etcd.MemberStatus) (fullest etcd.MemberStatus) {
	for _, m := range members {
		if m.DBQuota > 0 && (fullest.DBQuota == 0 || part(m) > part(fullest)) {
			fullest = m
		}
	}
	return fullest
}

func part(m etcd.MemberStatus) float64 { return float64(m.DBSize) / float64(m.DBQuota) }

// Near reports whether a member's file takes four fifths of its quota or more. etcd counts free pages too.
func Near(m etcd.MemberStatus) bool { return m.DBQuota > 0 && m.DBSize*5 >= m.DBQuota*4 }

// Size returns a text such as "the database of m1 takes 6.8 GiB, 85 % of its quota of 8.0 GiB". m must have a quota.
func Size(m etcd.MemberStatus) string {
	return fmt.Sprintf("the database of %s takes %s, %d %% of its quota of %s", m, listing.Bytes(m.DBSize), m.DBSize*100/m.DBQuota, listing.Bytes(m.DBQuota))
}

// Objects are the Kubernetes objects in the database, or why they are not known.
type Objects struct {
	Stored []kube.Stored // the largest first
	Err    error
}

// AskObjects asks an API server for its estimates, for at most 15 seconds.
func AskObjects(ctx context.Context, access *cluster.Client) Objects {
	ctx, cancel := wait.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	api, err := access.API(ctx)
	if err != nil {
		return Objects{Err: err}
	}
	stored, err := api.Stored(ctx)
	return Objects{stored, err}
}

func (o Objects) bytes() (sum int64) {
	for _, s := range o.Stored {
		sum += s.Bytes
	}
	return sum
}

// String names the three largest resources. It adds the one with the most objects, whose size may not be known.
func (o Objects) String() string {
	switch {
	case o.Err != nil:
		return "which objects take the room is not known: " + strings.ReplaceAll(o.Err.Error(), "\n", "; ")
	case len(o.Stored) == 0:
		return "the API server has not counted the objects yet"
	}
	named := slices.Clone(o.Stored[:min(3, len(o.Stored))])
	if most := slices.MaxFunc(o.Stored, func(a, b kube.Stored) int { return cmp.Compare(a.Objects, b.Objects) }); !slices.Contains(named, most) {
		named = append(named, most)
	}
	var texts []string
	for _, s := range named {
		size := "size not known"
		if s.Bytes > 0 {
			size = listing.Bytes(s.Bytes)
		}
		texts = append(texts, fmt.Sprintf("%d %s (%s)", s.Objects, s.Resource, size))
	}
	return fmt.Sprintf("objects take about %s, most of all %s", listing.Bytes(o.bytes()), strings.Join(texts, ", "))
}

// Problem describes a database that is near its quota or, with alarm, has reached it, and gives the fix. m is the
// result of Fullest.
func Problem(m etcd.MemberStatus, alarm bool, o Objects) string {
	if m.DBQuota == 0 {
		return AlarmWithFix
	}
	what := "etcd is nearly full, and refuses writes at its quota"
	if alarm {
		what = Alarm
	}
	fix := "`drover etcd defrag` frees the history and the free pages"
	if o.bytes()*3 >= m.DBQuota*2 { // with etcd's own overhead, a defragmentation would leave it near the quota
		fix = MakeRoom
	}
	return diag.FixInline.Join(fmt.Sprintf("%s: %s; %s are free pages, and %s objects and their history; %s",
		what, Size(m), listing.Bytes(m.DBSize-m.DBInUse), listing.Bytes(m.DBInUse), o), fix)
}
