package lbservices

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/core/resource"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/plan"
)

// Devices returns the BIG-IPs of an inventory that have a services block, as the controller knows them.
func Devices(c *inventory.Cluster) []lbconfig.Device {
	var devices []lbconfig.Device
	for _, f5 := range c.ServingBigIPs() {
		s := f5.Services
		d := lbconfig.Device{Name: f5.Name, Partition: s.Partition, MaxVirtuals: s.MaxVirtualServers, KeepSource: s.KeepClientAddresses}
		for _, url := range s.URLs {
			unit := lbconfig.Unit{Name: f5.Name, URL: url, CA: s.CA, User: s.User, Password: s.Password.Reveal()}
			if len(s.URLs) > 1 {
				unit.Name = strings.TrimPrefix(url, "https://")
			}
			d.Units = append(d.Units, unit)
		}
		shared := 0
		for _, r := range s.Addresses {
			d.Ranges, shared = append(d.Ranges, lbconfig.Range(r)), shared+r.Size()
		}
		for _, n := range c.Namespaces {
			for _, r := range n.Addresses {
				if d.Contains(r.First) {
					shared -= r.Size()
				}
			}
		}
		d.MaxAddresses = max((shared+1)/2, 1)
		devices = append(devices, d)
	}
	return devices
}

// settingsOf returns the settings of the loop without the cluster's ID and the devices.
func settingsOf(c *inventory.Cluster) lbconfig.Config {
	first := c.ServingBigIPs()[0].Services
	config := lbconfig.Config{
		Default: first.DefaultClass, Members: lbconfig.Members(first.Members), PodCIDR: c.PodCIDR,
		Usual: namespaceOf(inventory.UsualNamespace()), Namespaces: map[string]lbconfig.Namespace{},
	}
	for _, n := range c.Namespaces {
		config.Namespaces[n.Name] = namespaceOf(n)
	}
	for _, h := range c.Hosts() { // a /24 also has the hosts that join later, and most of their neighbors
		config.Near = append(config.Near, netip.PrefixFrom(h.Address, 24).Masked())
	}
	slices.SortFunc(config.Near, netip.Prefix.Compare)
	config.Near = append(slices.Compact(config.Near), c.PodCIDR)
	return config
}

func namespaceOf(n inventory.Namespace) lbconfig.Namespace {
	out := lbconfig.Namespace{
		MemberNetworks: n.MemberNetworks, MaxAddresses: n.MaxAddresses, MaxVirtuals: n.MaxVirtualServers, MaxEachService: n.MaxVirtualServersPerService,
	}
	for _, r := range n.Addresses {
		out.Ranges = append(out.Ranges, lbconfig.Range(r))
	}
	return out
}

func secretRef() kube.Ref {
	return kube.Ref{Key: kube.Key{Kind: "Secret", Namespace: "kube-system", Name: lbconfig.SecretName}, Version: "v1"}
}

// Settings returns the Secret with the settings of the loop, for an inventory that has a services block. uid returns
// the cluster's UID, and is called only once the cluster exists.
//
// A BIG-IP that the Secret has and the inventory omits stays in it, so that a missing file cuts off no client.
// Settings that the controller could not work with are not written.
//
// It has no passwords, unless an earlier drover has put them there. Those stay until handedOver says that needs has
// the Logins and the controllers of all masters.
func Settings(c *inventory.Cluster, uid func() string, needs []plan.ID, handedOver bool) resource.Object {
	first, devices, settings := c.ServingBigIPs()[0].Services, Devices(c), settingsOf(c)
	secret := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "type": "Opaque"}}
	secret.SetNamespace(secretRef().Namespace)
	secret.SetName(secretRef().Name)
	secret.SetAnnotations(summary(settings, devices))
	kube.Own(secret)
	return resource.Object{
		Object: secret, Needs: needs, At: first.Where.Block.Ptr(),
		Complete: func(ctx context.Context, api *kube.Client, obj *unstructured.Unstructured) (*unstructured.Unstructured, error) {
			live, err := liveSettings(ctx, api)
			if err != nil && !errors.As(err, new(unreadableError)) { // checkChanges decides whether it may be replaced
				return nil, err
			}
			config := settings
			for _, d := range devices {
				if handedOver || !slices.ContainsFunc(live.Devices, func(before lbconfig.Device) bool { return before.Login().Password != "" }) {
					d = d.With(lbconfig.Login{User: d.Login().User})
				}
				config.Devices = append(config.Devices, d)
			}
			config.ClusterID, config.Devices = uid(), append(config.Devices, omitted(live.Devices, devices)...)
			text, err := config.Marshal()
			obj = obj.DeepCopy()
			obj.Object["data"] = map[string]any{lbconfig.SecretKey: base64.StdEncoding.EncodeToString(text)}
			return obj, err
		},
		Before: func(ctx context.Context, w resource.Env) error { return checkChanges(ctx, w, devices, uid()) },
	}
}

// summary returns annotations with the settings that are not secret. By them a plan names the BIG-IP whose settings
// change, and a saved plan is found to be outdated.
func summary(settings lbconfig.Config, devices []lbconfig.Device) map[string]string {
	all := map[string]string{"drover.io/services": fmt.Sprintf("members %s, default class %t", settings.Members, settings.Default)}
	for name, n := range settings.Namespaces {
		text := fmt.Sprintf("addresses %v, member networks %v, %d virtual servers, %d a Service", n.Ranges, n.MemberNetworks, n.MaxVirtuals, n.MaxEachService)
		if n.MaxAddresses != nil {
			text += fmt.Sprintf(", %d more addresses", *n.MaxAddresses)
		}
		all["namespace.drover.io/"+name] = text
	}
	for _, d := range devices {
		text := fmt.Sprintf("partition %s, addresses %v, %d virtual servers", d.Partition, d.Ranges, d.MaxVirtuals)
		if d.KeepSource != nil {
			text += fmt.Sprintf(", keeps client addresses %v", d.KeepSource)
		}
		for _, u := range d.Units {
			text += fmt.Sprintf(", %s at %s", u.User, u.URL)
		}
		all["bigip.drover.io/"+d.Name] = text
	}
	return all
}

// unreadableError means that the Secret has settings that cannot be read. A controller that runs keeps its earlier ones.
type unreadableError struct{ why error }

func (e unreadableError) Error() string {
	return diag.FixInline.Join(fmt.Sprintf("the Secret %s cannot be used: %v", lbconfig.SecretName, e.why), "`drover apply` writes it anew")
}

// liveSettings returns the settings in the cluster. They are zero if there is no Secret, and with an unreadableError.
func liveSettings(ctx context.Context, api *kube.Client) (lbconfig.Config, error) {
	secret, err := api.Get(ctx, secretRef())
	if secret == nil {
		return lbconfig.Config{}, err
	}
	encoded, _, _ := unstructured.NestedString(secret.Object, "data", lbconfig.SecretKey)
	text, _ := base64.StdEncoding.DecodeString(encoded)
	config, err := lbconfig.Parse(text)
	if err != nil {
		return config, unreadableError{err}
	}
	return config, nil
}

// successor reports whether d takes the place of the device before: it has its name, or one of its units or addresses.
func successor(d, before lbconfig.Device) bool {
	return same(d, before) ||
		slices.ContainsFunc(d.Ranges, func(r lbconfig.Range) bool { return before.Contains(r.First) }) ||
		slices.ContainsFunc(before.Ranges, func(r lbconfig.Range) bool { return d.Contains(r.First) })
}

// same reports whether two devices have their name or a unit in common.
func same(a, b lbconfig.Device) bool {
	return a.Name == b.Name || slices.ContainsFunc(a.Units, func(u lbconfig.Unit) bool {
		return slices.ContainsFunc(b.Units, func(v lbconfig.Unit) bool { return u.URL == v.URL })
	})
}

// heirs returns the wanted devices that may keep the addresses of a live one: itself, or else any that is new.
func heirs(before lbconfig.Device, live, wanted []lbconfig.Device) []lbconfig.Device {
	if itself := slices.DeleteFunc(slices.Clone(wanted), func(d lbconfig.Device) bool { return !same(d, before) }); len(itself) > 0 {
		return itself
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(d lbconfig.Device) bool {
		return slices.ContainsFunc(live, func(other lbconfig.Device) bool { return same(d, other) })
	})
}

// omitted returns the live devices whose place no wanted one takes.
func omitted(live, wanted []lbconfig.Device) []lbconfig.Device {
	return slices.DeleteFunc(slices.Clone(live), func(before lbconfig.Device) bool {
		return slices.ContainsFunc(wanted, func(d lbconfig.Device) bool { return successor(d, before) })
	})
}

// checkChanges returns an error unless each device whose settings change can be used with the new ones, and they
// strand no Service.
func checkChanges(ctx context.Context, w resource.Env, devices []lbconfig.Device, uid string) error {
	api, err := w.Cluster.API(ctx)
	if err != nil {
		return err
	}
	live, err := liveSettings(ctx, api)
	if errors.As(err, new(unreadableError)) {
		return checkRepair(ctx, api, w.Cluster.Masters, devices, uid)
	}
	if err != nil {
		return err
	}
	services, err := listServices(ctx, api, live)
	if err != nil {
		return err
	}
	if err := stranded(services, live.Devices, devices); err != nil {
		return err
	}
	for _, d := range devices {
		if slices.ContainsFunc(live.Devices, func(before lbconfig.Device) bool {
			return before.Partition == d.Partition && slices.Equal(before.Ranges, d.Ranges) &&
				before.Login().User == d.Login().User && slices.Equal(before.With(d.Login()).Units, d.Units) // Logins tries a new password
		}) {
			continue
		}
		if _, err := Read(ctx, w.Cluster.Masters, d, uid); err != nil {
			return err
		}
	}
	return nil
}

// checkRepair is checkChanges for live settings that cannot be read. Then the devices have to show that each address
// of a Service is on one of them.
func checkRepair(ctx context.Context, api *kube.Client, masters cluster.Masters, devices []lbconfig.Device, uid string) error {
	services, err := listServices(ctx, api, lbconfig.Config{})
	if err != nil {
		return err
	}
	held, errs := ReadAll(ctx, masters, devices, uid)
	if err := errors.Join(errs...); err != nil {
		return err
	}
	kept := map[netip.Addr]bool{}
	for i, d := range devices {
		for _, s := range held[i].Services {
			kept[s.Address] = kept[s.Address] || d.Contains(s.Address)
		}
	}
	for _, s := range services {
		if i := slices.IndexFunc(s.Addresses, func(a netip.Addr) bool { return !kept[a] }); i >= 0 {
			return diag.FixInline.Wrap(fmt.Errorf("the Secret cannot be read, and the Service %s has %s, which no services block has in both its addresses and its partition", s.Key, s.Addresses[i]),
				fmt.Sprintf("correct the inventory or, to write the settings anyway, run `kubectl delete secret -n kube-system %s`", lbconfig.SecretName))
		}
	}
	return nil
}

// stranded returns an error if a Service has an address that the wanted devices no longer have, or have in another
// partition or on another BIG-IP. Its clients would lose it.
func stranded(services []Service, live, wanted []lbconfig.Device) error {
	for _, before := range live {
		if len(omitted([]lbconfig.Device{before}, wanted)) > 0 { // it stays as it is
			continue
		}
		for _, s := range services {
			address := s.AddressOn(before)
			keeps := func(d lbconfig.Device) bool { return d.Contains(address) && d.Partition == before.Partition }
			if address.IsValid() && !slices.ContainsFunc(heirs(before, live, wanted), keeps) {
				return diag.FixInline.Wrap(fmt.Errorf("the Service %s has %s in the partition %s of %s, and the inventory takes that away", s.Key, address, before.Partition, before.Name),
					"keep the address and the partition in the services block, or delete the Service first")
			}
		}
	}
	return nil
}
