package desired

import (
	"context"
	_ "embed"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
)

// This file adds drop-ins for the services of a host's own system. The kubelet needs what the functions return.

// logind lets the kubelet delay a shutdown by that long.
func (b *builder) logind(h inventory.Host, delay time.Duration) ([]plan.ID, error) {
	if delay == 0 {
		return nil, nil
	}
	limit := manifests.Logind(max(delay, b.HostServices(h.Name).ShutdownDelay))
	file, err := b.rendered.one(limit, limit.File)
	if err != nil {
		return nil, err
	}
	return []plan.ID{b.file(h, file).ID}, nil
}

//go:embed reload.sh
var reloadScript host.Code

// networkServices has NetworkManager and systemd-networkd leave Calico's links and routes alone.
func (b *builder) networkServices(h inventory.Host) ([]plan.ID, error) {
	found := b.HostServices(h.Name).Network
	var units []string
	if found.NetworkManager {
		units = append(units, "NetworkManager")
	}
	if found.Networkd {
		units = append(units, "systemd-networkd")
	}
	if units == nil {
		return nil, nil
	}
	files, err := b.rendered.all(found, found.Files)
	if err != nil {
		return nil, err
	}
	items := b.files(h, files)
	digest, want := resource.DigestOf(items...), plan.State{"settings": "reloaded"}
	return []plan.ID{b.add(resource.Step{
		ID: plan.NewID(h.Name, "network", strings.Join(units, ",")), Needs: ids(items), Again: ids(items), Want: want,
		Reads: probe.Scope{Paths: []string{manifests.ReloadedPath}},
		ReadState: func(_ context.Context, seen resource.Observation) (plan.State, error) {
			if strings.TrimSpace(seen.Hosts[h.Name].Texts[manifests.ReloadedPath]) != digest {
				return plan.State{"settings": "without drover's"}, nil
			}
			return want, nil
		},
		Perform: func(ctx context.Context, w resource.Env, _ plan.Change) error {
			shell, err := w.Host(h.Name)
			if err != nil {
				return err
			}
			header := host.Header("reload", [][2]string{{"root", ""}, {"units", strings.Join(units, " ")}, {"record", manifests.ReloadedPath}, {"settings", digest}}...)
			_, err = shell.Run(ctx, host.Script{Text: host.Whole(header + reloadScript)}.Cmd())
			return err
		},
	}).ID}, nil
}
