package lbservices

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/listing"
)

// patience is how long the controller may take to serve a new Service, or to let one go.
const patience = 20 * time.Second

// namedServices is how many Services with the same fault are named.
const namedServices = 3

// Faults returns what keeps Services from being served, each with a fix.
func (f Found) Faults(c *inventory.Cluster, now time.Time) (faults []string) {
	for _, name := range f.Omitted {
		faults = append(faults, diag.FixInline.Join(fmt.Sprintf("%s: the controller goes on serving Services on it, but the inventory has no services block for it", name),
			"put the block back, or take the BIG-IP out as `drover help services` shows"))
	}
	devices := Devices(c)
	for _, d := range devices {
		if why, is := f.Unusable[d.Name]; is {
			faults = append(faults, diag.FixInline.Join(fmt.Sprintf("%s: the controller cannot use it, so its pools do not follow the pods: %s", d.Name, why),
				"correct that on the BIG-IP, or in its services block and run `drover apply`; `drover bigip services` tries it now"))
		}
		if why, is := f.Unusable[d.Name+lbconfig.SyncSuffix]; is {
			faults = append(faults, diag.FixInline.Join(fmt.Sprintf("%s: its standby unit lacks changes of Services, so redundancy is gone", d.Name),
				"see to this: "+why))
		}
	}
	return append(faults, f.lines(func(s Service) string { return s.fault(devices, now) })...)
}

// Unserved names the Services whose ready pods get no clients, with the likely cause.
func (f Found) Unserved() []string {
	return f.lines(func(s Service) string {
		if s.trouble.Reason == lbconfig.ReasonRefused || s.trouble.Reason == "NoAddress" || !s.Deleted.IsZero() {
			return ""
		}
		return s.trouble.Message
	})
}

// Warnings names the Services that ask for what they cannot have, or keep what the inventory does not allow. That is no
// fault of the cluster, and `drover apply` does not end it.
func (f Found) Warnings() []string {
	return append(f.lines(func(s Service) string { return s.kept.Message }), f.lines(func(s Service) string {
		if s.trouble.Reason != lbconfig.ReasonRefused {
			return ""
		}
		return s.trouble.Message
	})...)
}

// lines returns what is said of the Services. Those with the same text share a line.
func (f Found) lines(say func(Service) string) (lines []string) {
	var order []string
	services := map[string][]string{}
	for _, s := range f.Services {
		text := say(s)
		if text == "" {
			continue
		}
		if services[text] == nil {
			order = append(order, text)
		}
		services[text] = append(services[text], s.Key.String())
	}
	for _, text := range order {
		lines = append(lines, fmt.Sprintf("Service %s: %s", listing.Short(services[text], namedServices), text))
	}
	return lines
}

// fault says what is wrong with a Service, or returns "".
func (s Service) fault(devices []lbconfig.Device, now time.Time) string {
	var lacking []string
	for _, d := range devices {
		if !s.AddressOn(d).IsValid() {
			lacking = append(lacking, d.Name)
		}
	}
	var what string
	switch {
	case !s.Deleted.IsZero() && now.Sub(s.Deleted) >= patience && slices.Contains(s.finalizers, lbconfig.Finalizer):
		what = "it is deleted, and waits for its objects to be removed from the BIG-IPs"
	case s.Deleted.IsZero() && now.Sub(s.Created) >= patience && len(lacking) > 0 && (s.trouble.Reason == "" || s.trouble.Reason == "NoAddress"):
		what = "it has no address on " + strings.Join(lacking, ", ")
	default:
		return ""
	}
	if s.warning == "" {
		return diag.FixInline.Join(what, "`drover bigip services` tries the BIG-IPs, and `journalctl -u drover-controller` on the masters says more")
	}
	return diag.FixInline.Join(what, "see to the controller's last warning: "+s.warning)
}
