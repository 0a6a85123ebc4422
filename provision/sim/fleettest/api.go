package fleettest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/droverctl/drover/provision/sim/hosttest"
)

// object is a stored API object. It is never modified, only replaced.
type object = map[string]any

// api simulates the part of the Kubernetes API that drover uses. It stores objects, and gives them
// the status of a cluster in which everything starts at once. Unlike server-side apply, it keeps
// the fields that a later apply omits.
type api struct {
	fleet *Fleet

	mu      sync.Mutex
	objects map[kind]map[string]object  // by namespace/name
	last    int                         // the most recent resourceVersion
	writes  int                         // number of write requests
	fault   hosttest.Fault              // the failure to inject into a write request
	servers map[string]*httptest.Server // by address:port; started on first use

	watcher  atomic.Pointer[func(string)] // called with "METHOD PATH" before each request
	webhook  atomic.Pointer[string]       // patches to paths that contain it fail, as with a dead webhook
	requests atomic.Int64
	services atomic.Bool // it also has the servicesKinds

	noControllers atomic.Bool // no kube-controller-manager leads
}

func newAPI(f *Fleet) *api {
	a := &api{fleet: f, objects: map[kind]map[string]object{}, servers: map[string]*httptest.Server{}}
	f.tb.Cleanup(a.close)
	return a
}

// close stops all servers. The next dial starts a new one with the host's current certificates.
func (a *api) close() {
	a.mu.Lock()
	servers := a.servers
	a.servers = map[string]*httptest.Server{}
	a.mu.Unlock()
	for _, s := range servers { // without the lock, which running requests need
		s.CloseClientConnections()
		s.Close()
	}
}

// forget stops the API server and etcd at an address.
func (a *api) forget(address string) {
	a.mu.Lock()
	var gone []*httptest.Server
	for _, port := range []string{apiPort, etcdPort} {
		if s := a.servers[address+":"+port]; s != nil {
			gone = append(gone, s)
		}
		delete(a.servers, address+":"+port)
	}
	a.mu.Unlock()
	for _, s := range gone {
		s.CloseClientConnections()
		s.Close()
	}
}

// freezeStatus stores a Node's current status, so that it outlives the machine.
func (a *api) freezeStatus(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for k, objects := range a.objects {
		if o := objects["/"+name]; k.kind == "Node" && o != nil {
			objects["/"+name] = a.withStatus(k, o)
		}
	}
}

// The ports with a simulated protocol. All other ports only accept connections.
const (
	apiPort  = "6443"
	etcdPort = "2379"
)

// dial connects to the API server or etcd of a master, which use that master's certificates.
func (a *api) dial(ctx context.Context, h *Host, port string) (net.Conn, error) {
	var handler http.Handler
	var cert, ca string
	switch port {
	case apiPort:
		handler, cert, ca = a, "apiserver", "ca.crt"
	case etcdPort:
		if h.etcdRuns.Load() {
			handler, cert, ca = newEtcd(a.fleet, h), "etcd/server", "etcd/ca.crt"
		}
	}
	if handler == nil || !h.serves.Load() && cert == "apiserver" {
		return nil, errors.New("connection refused")
	}
	s, err := a.server(h, port, handler, cert, ca)
	if err != nil {
		return nil, err
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", s.Listener.Addr().String())
}

// server returns the TLS server for a port of h, and starts it on first use. cert and ca name files in h's PKI
// directory.
func (a *api) server(h *Host, port string, handler http.Handler, cert, ca string) (*httptest.Server, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s := a.servers[h.Address+":"+port]; s != nil {
		return s, nil
	}
	settings := h.servingTLS(cert, ca)
	if _, err := settings(nil); err != nil {
		return nil, err
	}
	s := httptest.NewUnstartedServer(handler)
	s.EnableHTTP2 = true
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // killed clients cause TLS errors
	s.TLS = &tls.Config{GetConfigForClient: settings, MinVersion: tls.VersionTLS12}
	s.StartTLS()
	a.servers[h.Address+":"+port] = s
	return s, nil
}

// ServeHTTP answers one request. An injected fault replaces the response, before or after the request takes effect.
func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	a.requests.Add(1)
	if notify := a.watcher.Load(); notify != nil {
		(*notify)(r.Method + " " + r.URL.Path)
	}
	fault := a.due(r)
	if fault.Do != "" && fault.When == hosttest.Before {
		a.strike(fault, w, r)
		return
	}
	code, answer := a.answer(r, body)
	if fault.Do != "" {
		a.strike(fault, w, r)
		return
	}
	respond(w, code, answer)
}

func respond(w http.ResponseWriter, code int, answer any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(answer)
}

// answer carries out a request, and returns the HTTP status and the response body.
func (a *api) answer(r *http.Request, body []byte) (int, any) {
	if strings.HasPrefix(r.URL.Path, "/apis/apiregistration.k8s.io/v1/apiservices/") { // only asked of custom resources, which have no labels there
		return http.StatusOK, object{"kind": "APIService", "apiVersion": "apiregistration.k8s.io/v1"}
	}
	path := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	if path[0] == "readyz" {
		return http.StatusOK, "ok"
	}
	if path[len(path)-1] == "endpointslices" {
		return http.StatusOK, a.dnsEndpoints()
	}
	a.mu.Lock()
	kinds := a.kinds()
	a.mu.Unlock()
	if found, ok := discovered(path, kinds); ok {
		return http.StatusOK, found
	}
	k, namespace, name, ok := parse(path, kinds)
	if !ok {
		return failure(http.StatusNotFound, "NotFound", r.URL.Path)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	key := namespace + "/" + name
	have := a.objects[k][key]
	if len(path) > 1 && path[len(path)-1] == "eviction" {
		return a.evict(k, key, body)
	}
	if at := a.webhook.Load(); at != nil && r.Method == http.MethodPatch && strings.Contains(r.URL.Path, *at) {
		return failure(http.StatusInternalServerError, "InternalError", `failed calling webhook "check.example.com"`)
	}
	if k.kind == "Lease" && key == "kube-system/kube-controller-manager" {
		have = a.controllersLease(k)
	}
	switch r.Method {
	case http.MethodGet:
		if name == "" {
			return http.StatusOK, a.list(k, namespace, r.URL.Query().Get("fieldSelector"))
		}
		if have == nil {
			return failure(http.StatusNotFound, "NotFound", key)
		}
		return http.StatusOK, a.withStatus(k, have)
	case http.MethodDelete:
		if have == nil {
			return failure(http.StatusNotFound, "NotFound", key)
		}
		if k == pods && a.stays(key, body) { // a pod on a dead node stays Terminating
			return http.StatusOK, have
		}
		a.remove(k, key)
		return http.StatusOK, have
	}
	given, err := decode(body)
	if err != nil {
		return failure(http.StatusBadRequest, "BadRequest", err.Error())
	}
	switch applied := strings.HasPrefix(r.Header.Get("Content-Type"), "application/apply-patch"); {
	case r.Method == http.MethodPost:
		name, _ = metadata(given)["name"].(string)
		key = namespace + "/" + name
		if a.objects[k][key] != nil {
			return failure(http.StatusConflict, "AlreadyExists", key)
		}
	case r.Method == http.MethodPatch && have == nil && !applied:
		return failure(http.StatusNotFound, "NotFound", key)
	}
	next := merged(have, given)
	a.last++
	meta := maps.Clone(metadata(next))
	meta["resourceVersion"] = strconv.Itoa(a.last)
	if meta["uid"] == nil {
		meta["uid"] = fmt.Sprintf("00000000-0000-0000-0000-%012d", a.last)
	}
	if k.namespaced {
		meta["namespace"] = namespace
	}
	manager, applied := r.URL.Query().Get("fieldManager"), strings.HasPrefix(r.Header.Get("Content-Type"), "application/apply-patch")
	if spec, _ := given["spec"].(object); k == nodes && slices.Contains(slices.Collect(maps.Keys(spec)), "unschedulable") {
		meta["managedFields"] = cordonOwners(meta["managedFields"], manager, applied, spec["unschedulable"] == true)
	} else if applied && k.kind == "CustomResourceDefinition" {
		meta["managedFields"] = managedWhole(manager, given)
	} else if applied {
		meta["managedFields"] = managed(manager, metadata(given)["labels"])
	}
	next["metadata"] = meta
	if r.URL.Query().Get("dryRun") == "" {
		if a.objects[k] == nil {
			a.objects[k] = map[string]object{}
		}
		a.objects[k][key] = next
	}
	return http.StatusOK, a.withStatus(k, next)
}

// decode parses an object from JSON, or from the protobuf that typed clients send.
func decode(body []byte) (object, error) {
	if bytes.HasPrefix(body, []byte("k8s\x00")) {
		typed, as, err := scheme.Codecs.UniversalDeserializer().Decode(body, nil, nil)
		if err != nil {
			return nil, err
		}
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
		if err != nil {
			return nil, err
		}
		fields["apiVersion"], fields["kind"] = as.ToAPIVersionAndKind()
		return fields, nil
	}
	var given object
	err := json.Unmarshal(body, &given)
	return given, err
}

func metadata(o object) object {
	m, _ := o["metadata"].(object)
	return m
}

// merged applies a JSON merge patch: null deletes a field.
func merged(under, over object) object {
	out := maps.Clone(under)
	if out == nil {
		out = object{}
	}
	for key, value := range over {
		if value == nil {
			delete(out, key)
			continue
		}
		if m, ok := value.(object); ok {
			below, _ := out[key].(object)
			value = merged(below, m)
		}
		out[key] = value
	}
	return out
}

func failure(code int, reason, message string) (int, any) {
	return code, object{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": message, "code": code}
}

func (a *api) list(k kind, namespace, selector string) object {
	items := []any{}
	for _, key := range slices.Sorted(maps.Keys(a.objects[k])) {
		if (namespace == "" || strings.HasPrefix(key, namespace+"/")) && onNode(a.objects[k][key], selector) {
			items = append(items, a.withStatus(k, a.objects[k][key]))
		}
	}
	switch {
	case k.kind == "BlockAffinity": // this kind and node Leases are derived from the hosts, not stored
		items = a.blocks(k)
	case k.kind == "Lease" && namespace == "kube-node-lease":
		items = a.leases(k)
	}
	return object{"kind": k.kind + "List", "apiVersion": k.groupVersion(), "metadata": object{"resourceVersion": strconv.Itoa(a.last)}, "items": items}
}

// withStatus returns an object with the status that controllers and kubelets would give it.
func (a *api) withStatus(k kind, o object) object {
	name, _ := metadata(o)["name"].(string)
	var status object
	switch k.kind {
	case "Node":
		o = a.withCordonTaint(o)
		h := a.fleet.Host(name)
		if h == nil || !h.joined.Load() && !h.dead.Load() && !h.wiped.Load() { // its kubelet has never reported
			return o
		}
		ready := "True"
		switch {
		case h.dead.Load(), h.wiped.Load(): // powered off or reset: no more heartbeats
			ready = "Unknown"
		case h.notReady.Load():
			ready = "False"
		}
		status = object{
			"allocatable": object{"cpu": "4", "memory": "8Gi", "pods": "110"},
			"conditions":  []any{object{"type": "Ready", "status": ready, "lastHeartbeatTime": time.Unix(h.heartbeats.Load(), 0).UTC().Format(time.RFC3339)}},
			"addresses":   []any{object{"type": "InternalIP", "address": h.Address}},
			"nodeInfo":    object{"kubeletVersion": "v1.37.2", "machineID": h.machineID()},
		}
	case "Deployment":
		spec, _ := o["spec"].(object)
		status = object{"updatedReplicas": spec["replicas"], "replicas": spec["replicas"], "availableReplicas": spec["replicas"]}
	case "Pod":
		if o["status"] != nil {
			return o
		}
		status = object{"phase": "Running", "podIP": "10.128.0.9"}
	case "CustomResourceDefinition":
		status = object{"conditions": []any{object{"type": "Established", "status": "True"}}}
	default:
		return o
	}
	out := maps.Clone(o)
	out["status"] = status
	return out
}
