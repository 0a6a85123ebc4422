package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
)

// logIn logs in to each unit, and finds the active one.
func (r *run) logIn(ctx context.Context) error {
	var active []*icontrol.Client
	for _, client := range r.clients {
		is, err := client.Active(ctx)
		if len(r.clients) == 1 && errors.Is(err, icontrol.ErrDenied) {
			is = true
		} else if err != nil {
			return err
		}
		if is {
			active = append(active, client)
		}
	}
	if len(active) != 1 {
		return fmt.Errorf("%d of the units in urls are active, and one must be", len(active))
	}
	r.unit = active[0]
	var version icontrol.Stats
	if r.unit.Get(ctx, "tm/sys/version", &version) == nil && len(version.Rows()) > 0 { // drover does not depend on it
		r.say("TMOS %s", version.Rows()[0]["Version"].Description)
	}
	return nil
}

func (r *run) giveBack(ctx context.Context) error {
	var refusal error
	config := r.Units[slices.Index(r.clients, r.unit)]
	config.Warn = func(err error) { refusal = err }
	client, err := icontrol.New(config)
	if err != nil {
		return err
	}
	if err := client.Ready(ctx); err != nil {
		return err
	}
	if client.Close(ctx); refusal != nil {
		return warn("%v; the controller lets its tokens last ten hours instead", refusal)
	}
	return nil
}

func (r *run) readSystem(ctx context.Context) error {
	var denied []string
	for _, path := range []string{"sys/ready", "auth/partition/" + url.PathEscape(r.Device.Partition), "cm/failover-status"} {
		if err := r.unit.Get(ctx, "tm/"+path, new(any)); errors.Is(err, icontrol.ErrDenied) {
			denied = append(denied, path)
		} else if err != nil {
			return err
		}
	}
	if len(denied) > 0 {
		return warn("the user may not read %s; drover does without", strings.Join(denied, ", "))
	}
	return nil
}

func (r *run) readRole(ctx context.Context) error {
	roles, err := r.unit.Roles(ctx)
	if icontrol.Refusal(err) {
		return skipped("the BIG-IP does not tell it")
	}
	r.say("%s", strings.Join(roles, ", "))
	if slices.Contains(roles, "admin") || slices.Contains(roles, "resource-admin") {
		return warn("the user is an administrator, and every master has its password: a Manager of the partition is enough")
	}
	return err
}

func (r *run) readPair(ctx context.Context) error {
	_, noUnits := icontrol.List[any](ctx, r.unit, "tm/cm/device?$select=name")
	_, noGroups := icontrol.List[any](ctx, r.unit, "tm/cm/device-group?$select=name")
	r.recorder.knowsNames = noUnits == nil && noGroups == nil
	status, err := r.unit.SyncStatus(ctx)
	switch {
	case len(r.clients) == 1 && (icontrol.Refusal(err) || status.Status == "Standalone"):
		return skipped("it is one unit")
	case err != nil:
		return err
	case len(r.clients) == 1:
		return warn("it has peers, which are not in urls: after a failover, pools no longer follow the pods")
	}
	r.say("%s: %s", status.Status, strings.Join(status.Details, "; "))
	switch unshared, err := ltm.Unshared(ctx, r.unit, r.Device.Partition); {
	case icontrol.Refusal(err):
		return warn("whether the partition is in the pair's device group is not known: %v", err)
	case err != nil:
		return err
	case unshared:
		return fmt.Errorf("the partition %s is in no device group, so the standby unit never gets its virtual servers", r.Device.Partition)
	case status.Status != "In Sync":
		return warn("the pair is not in sync: %s", r.said)
	}
	return nil
}

// slowReading is the time above which changes on the device are noticed late.
const slowReading = 5 * time.Second

func (r *run) readPartition(ctx context.Context) error {
	began := time.Now()
	if err := r.balancer.Load(ctx); err != nil {
		return err
	}
	if took := time.Since(began); took > slowReading {
		return warn("that takes %s: the controller then reads it once a minute, and gives out addresses slowly", took.Round(time.Second))
	}
	r.say("addresses that others use: %d", len(r.balancer.Taken()))
	return nil
}

// readPages uses the TCP profiles, of which every device has several.
func (r *run) readPages(ctx context.Context) error {
	var names []string
	for skip := range 2 {
		var page struct{ Items []struct{ FullPath string } }
		if err := r.unit.Get(ctx, fmt.Sprintf("tm/ltm/profile/tcp?$select=fullPath&$top=1&$skip=%d", skip), &page); err != nil {
			return err
		}
		for _, item := range page.Items {
			names = append(names, item.FullPath)
		}
	}
	if len(names) > 2 {
		return warn("it ignores $top, so a large partition is read in one request")
	}
	if len(names) < 2 || names[0] == names[1] {
		return errors.New("the second page of a list does not go on after the first, so drover would miss objects")
	}
	return nil
}

func (r *run) readAbsent(ctx context.Context) error {
	return refused("reading a pool that does not exist", r.unit.Get(ctx, r.path("pool", r.recorder.prefix+"absent"), new(any)), icontrol.ErrAbsent)
}

// path returns where the API has an object of the partition. name may be a full path.
func (r *run) path(collection, name string) string {
	return "tm/ltm/" + collection + "/~" + url.PathEscape(r.Device.Partition+"~"+name[strings.LastIndex(name, "/")+1:])
}

// refused returns an error unless err is of a kind.
func refused(what string, err error, kind icontrol.Kind) error {
	switch {
	case errors.Is(err, kind):
		return nil
	case err == nil:
		return fmt.Errorf("%s succeeds, and should mean: %s", what, string(kind))
	}
	return fmt.Errorf("%s should mean: %s; it gives: %w", what, string(kind), err)
}
