package lbservices

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/internal/kubernetes/cluster"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// Service is a Service that the controller is to serve, as the API has it.
type Service struct {
	Key       ltm.Key
	Created   time.Time
	Deleted   time.Time    // zero unless it is being deleted
	Addresses []netip.Addr // in its status

	uid        types.UID
	finalizers []string
	warning    string // see lastWarnings
	// trouble and kept are its conditions lbconfig.ConditionTrouble and lbconfig.ConditionKept, or zero.
	trouble, kept metav1.Condition
}

// AddressOn returns the Service's address from the ranges of a device, or the zero value.
func (s Service) AddressOn(d lbconfig.Device) netip.Addr {
	if i := slices.IndexFunc(s.Addresses, d.Contains); i >= 0 {
		return s.Addresses[i]
	}
	return netip.Addr{}
}

// listServices returns the Services that are the loop's with these settings.
func listServices(ctx context.Context, api *kube.Client, settings lbconfig.Config) ([]Service, error) {
	all, err := api.List(ctx, schema.GroupKind{Kind: "Service"})
	if err != nil {
		return nil, err
	}
	var ours []Service
	for _, item := range all {
		var s corev1.Service
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &s); err != nil {
			return nil, fmt.Errorf("read the Service %s/%s: %w", item.GetNamespace(), item.GetName(), err)
		}
		if !settings.Owns(&s) {
			continue
		}
		service := Service{Key: ltm.Key{Namespace: s.Namespace, Name: s.Name}, Created: s.CreationTimestamp.Time, uid: s.UID, finalizers: s.Finalizers}
		if s.DeletionTimestamp != nil {
			service.Deleted = s.DeletionTimestamp.Time
		}
		for _, c := range s.Status.Conditions {
			switch c.Message = oneLine(c.Message); c.Type {
			case lbconfig.ConditionTrouble:
				service.trouble = c
			case lbconfig.ConditionKept:
				service.kept = c
			}
		}
		for _, ingress := range s.Status.LoadBalancer.Ingress {
			if address, err := netip.ParseAddr(ingress.IP); err == nil {
				service.Addresses = append(service.Addresses, address)
			}
		}
		ours = append(ours, service)
	}
	return ours, nil
}

// Found is what the API has of the load balancer loop. It has no password.
type Found struct {
	Err      error // if set, the rest is unknown
	Services []Service
	// Omitted names the BIG-IPs that the controller serves although the inventory has no services block for them.
	Omitted []string
	// Unusable has the controller's reason, by the name of each BIG-IP that it could not read when it last said so. The
	// name with lbconfig.SyncSuffix has the reason why its group is not synced.
	Unusable map[string]string
	// Pods has the names of each Service's ready pods. It is nil unless WithPods has read it; PodsErr says why it could not.
	Pods    map[types.NamespacedName][]string
	PodsErr error
}

// Find reads the API. For an inventory without a services block it only reads the Secret, which the controller
// goes on with after the last block is removed.
func Find(ctx context.Context, access *cluster.Client, c *inventory.Cluster) Found {
	api, err := access.API(ctx)
	if err != nil {
		return Found{Err: err}
	}
	live, err := liveSettings(ctx, api)
	if err != nil {
		return Found{Err: err}
	}
	var f Found
	for _, d := range omitted(live.Devices, Devices(c)) {
		f.Omitted = append(f.Omitted, d.Name)
	}
	if len(c.ServingBigIPs()) == 0 {
		return f
	}
	if f.Services, err = listServices(ctx, api, lbconfig.Config{Default: c.ServingBigIPs()[0].Services.DefaultClass, Devices: Devices(c)}); err != nil {
		return Found{Err: err}
	}
	events, err := api.EventsBy(ctx, metav1.NamespaceAll, manifests.ControllerName, "Service")
	if err != nil {
		return Found{Err: err}
	}
	warnings := lastWarnings(events)
	for i, s := range f.Services {
		f.Services[i].warning = warnings[object{s.Key.Namespace, s.uid}]
	}
	if events, err = api.EventsBy(ctx, metav1.NamespaceSystem, manifests.ControllerName, "Secret"); err != nil {
		return Found{Err: err}
	}
	f.Unusable = unusable(events)
	return f
}

// unusable reads the Events that the controller records on its Secret. Their field path is the name of a BIG-IP.
func unusable(events []corev1.Event) map[string]string {
	why := map[string]string{}
	for _, e := range events {
		switch about := e.InvolvedObject; {
		case about.Name != lbconfig.SecretName:
		case e.Type == corev1.EventTypeWarning:
			why[about.FieldPath] = e.Message
		default:
			delete(why, about.FieldPath)
		}
	}
	return why
}

// object is what an Event is about. A namespace can forge Events only about its own objects.
type object struct {
	namespace string
	uid       types.UID
}

// oneLine makes a text that a team may have written fit for a line of output.
func oneLine(text string) string {
	return listing.Cut(strings.Join(strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }), " "), 800)
}

// lastWarnings returns for each object the newest warning that can explain why it has no address, or does not go.
// events are in order of time.
func lastWarnings(events []corev1.Event) map[object]string {
	last := map[object]string{}
	for _, e := range events {
		if slices.Contains([]string{"NoAddress", "NotInStep", "NotRemoved", "UnsupportedPort"}, e.Reason) {
			last[object{e.Namespace, e.InvolvedObject.UID}] = oneLine(e.Message)
		}
	}
	return last
}
