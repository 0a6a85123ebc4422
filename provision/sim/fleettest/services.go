package fleettest

import (
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"net/netip"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/internal/bigip/ltm"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// Services is the management API of a BIG-IP with a services block. No controller runs: Serve does its work.
type Services struct {
	*bigiptest.Device

	fleet  *Fleet
	server *httptest.Server
}

// servicesKinds are the kinds that drover only uses in a cluster with a services block.
func servicesKinds() []kind {
	return []kind{
		{"", "v1", "Event", "events", true},
	}
}

// AddServices gives the BIG-IP a services block with the partition k8s and the addresses 192.0.2.10 to 192.0.2.19.
func (b *BigIP) AddServices() *Services {
	s := &Services{Device: bigiptest.New(bigiptest.Options{AssumeUp: true, ManagersSave: true}), fleet: b.fleet}
	s.AddUser("drover", "hunter2", bigiptest.Manager, "k8s")
	s.AddPartition("k8s")
	s.server = httptest.NewUnstartedServer(s.Device)
	s.server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // killed clients cause TLS errors
	s.server.StartTLS()
	b.fleet.tb.Cleanup(s.server.Close)
	b.fleet.api.services.Store(true)
	b.SetServices(s)
	return s
}

// SetServices writes the services block of s into the inventory, or removes the block if s is nil.
func (b *BigIP) SetServices(s *Services) {
	b.services = s
	b.fleet.save()
}

func (s *Services) ca() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.server.Certificate().Raw}))
}

// hcl returns the services block. s may be nil.
func (s *Services) hcl() string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf(`  services {
    partition = "k8s"
    user      = "drover"
    password  = "hunter2"
    addresses = ["192.0.2.10-192.0.2.19"]
    urls      = [%q]
    ca        = %q
  }
`, s.server.URL, s.ca())
}

// settings returns the data of the Secret that `drover apply` has written. The caller holds the mutex of the API.
func (s *Services) settings() object {
	return s.fleet.api.objects[kind{"", "v1", "Secret", "secrets", true}]["kube-system/"+lbconfig.SecretName]["data"].(object)
}

// Settings returns the text of the controller's settings.
func (s *Services) Settings() string {
	s.fleet.api.mu.Lock()
	defer s.fleet.api.mu.Unlock()
	text, _ := base64.StdEncoding.DecodeString(s.settings()[lbconfig.SecretKey].(string))
	return string(text)
}

// Warn records an Event in a namespace, as the controller does when it cannot use the BIG-IP f5-a.
func (s *Services) Warn(namespace, text string) {
	s.fleet.api.mu.Lock()
	defer s.fleet.api.mu.Unlock()
	s.fleet.api.put(servicesKinds()[0], namespace+"/unusable", object{
		"kind": "Event", "apiVersion": "v1", "metadata": object{"name": "unusable", "namespace": namespace}, "type": "Warning", "message": text,
		"source": object{"component": "drover-controller"}, "involvedObject": object{"kind": "Secret", "name": lbconfig.SecretName, "fieldPath": "f5-a"},
	})
}

// DamageSettings makes the controller's settings unreadable.
func (s *Services) DamageSettings() {
	s.fleet.api.mu.Lock()
	defer s.fleet.api.mu.Unlock()
	s.settings()[lbconfig.SecretKey] = base64.StdEncoding.EncodeToString([]byte("{"))
}

// DeleteSettings deletes the Secret with the controller's settings.
func (s *Services) DeleteSettings() {
	s.fleet.api.mu.Lock()
	defer s.fleet.api.mu.Unlock()
	delete(s.fleet.api.objects[kind{"", "v1", "Secret", "secrets", true}], "kube-system/"+lbconfig.SecretName)
}

// Serve puts a Service of the namespace web into the API and on the BIG-IP, and saves that. members are addresses of
// pods, with a "-" before those that drain. It needs a cluster that `drover apply` has made.
func (s *Services) Serve(name, address string, created time.Time, members ...string) {
	tb, api := s.fleet.tb, s.fleet.api
	tb.Helper()
	api.mu.Lock()
	api.put(kind{"", "v1", "Service", "services", true}, "web/"+name, object{
		"kind": "Service", "apiVersion": "v1", "spec": object{"type": "LoadBalancer"},
		"metadata": object{"name": name, "namespace": "web", "finalizers": []any{lbconfig.Finalizer}, "creationTimestamp": created.UTC().Format(time.RFC3339)},
		"status":   object{"loadBalancer": object{"ingress": []any{object{"ip": address}}}},
	})
	api.mu.Unlock()
	port := ltm.Port{Protocol: ltm.TCP, Port: 80}
	for _, m := range members {
		at, drains := strings.CutPrefix(m, "-")
		port.Members = append(port.Members, ltm.Member{Addr: netip.MustParseAddrPort(at + ":80"), Draining: drains})
	}
	s.asController(func(b *ltm.Balancer) error {
		_, err := b.Sync(tb.Context(), ltm.Service{Namespace: "web", Name: name, Address: netip.MustParseAddr(address), Ports: []ltm.Port{port}})
		return errors.Join(err, b.Save(tb.Context()))
	})
}

// Remove takes Services of the namespace web off the BIG-IP, and does not save that.
func (s *Services) Remove(names ...string) {
	for _, name := range names {
		s.asController(func(b *ltm.Balancer) error { return b.Remove(s.fleet.tb.Context(), "web", name) })
	}
}

// asController calls do with a balancer for the cluster. An error ends the test.
func (s *Services) asController(do func(*ltm.Balancer) error) {
	tb := s.fleet.tb
	config, err := lbconfig.Parse([]byte(s.Settings()))
	if err != nil {
		tb.Fatal(err)
	}
	client, err := icontrol.New(icontrol.Config{URL: s.server.URL, User: "drover", Password: "hunter2", CA: s.ca()})
	if err != nil {
		tb.Fatal(err)
	}
	defer client.Close(tb.Context())
	if err := do(ltm.New([]*icontrol.Client{client}, "k8s", config.ClusterID, ltm.Options{})); err != nil {
		tb.Fatal(err)
	}
}
