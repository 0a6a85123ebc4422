package readiness

import (
	"context"
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/selfcheck"
	"github.com/droverctl/drover/provision/internal/checks/capacity"
	"github.com/droverctl/drover/provision/internal/core/lbservices"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
)

// This file asks the BIG-IPs that have a services block, from a master as the controller does.

// addressesLeft completes all, which has an entry for each of these BIG-IPs. It returns warnings. A BIG-IP is read even
// if the API is down.
func (s surveyor) addressesLeft(ctx context.Context, access *cluster.Client, all []capacity.BigIPAddresses) (warnings []string) {
	if access == nil || len(all) == 0 {
		return nil
	}
	devices := lbservices.Devices(s.Cluster)
	held, errs := lbservices.ReadAll(ctx, access.Masters, devices, access.Bundle.UID())
	found := lbservices.Find(ctx, access, s.Cluster)
	if found.Err != nil {
		warnings = append(warnings, fmt.Sprintf("when the addresses on the BIG-IPs run out is not known: %v", found.Err))
	}
	for i, d := range devices {
		if errs[i] != nil {
			warnings = append(warnings, fmt.Sprintf("the addresses that are left could not be counted: %v", errs[i]))
			continue
		}
		var created []time.Time
		for _, service := range found.Services {
			if service.AddressOn(d).IsValid() {
				created = append(created, service.Created)
			}
		}
		left := held[i].AddressesLeft(d)
		all[i].Left, all[i].Forecast = &left, capacity.ForecastAddresses(left, created, s.Now())
	}
	return warnings
}

// servicesLogins returns, by name, why BIG-IPs cannot be used, and what the reading half of the selftest finds on the
// others. Without a connected master nothing is tried.
func (s surveyor) servicesLogins(ctx context.Context) (failed map[string]error, found map[string][]string) {
	masters, devices := s.Access(nil, s.Cluster.KubeMasters).Masters, lbservices.Devices(s.Cluster)
	if len(masters) == 0 {
		return nil, nil
	}
	// Any UID shows whether the partition can be read, and a new cluster has none yet.
	_, errs := lbservices.ReadAll(ctx, masters, devices, "preflight")
	failed, found = map[string]error{}, map[string][]string{}
	for i, d := range devices {
		if errs[i] != nil {
			failed[d.Name] = errs[i]
			continue
		}
		report, _ := selfcheck.Test{Cluster: s.Cluster.Name, Device: d, Units: lbservices.Units(ctx, masters, d), OnlyRead: true}.Run(ctx) // the settings have just worked
		for _, r := range report.Results {
			if r.Err != nil || r.Outcome == selfcheck.Warning {
				found[d.Name] = append(found[d.Name], r.Text)
			}
		}
	}
	return failed, found
}
