package manifests

import (
	"fmt"
	"maps"

	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Etcd holds the settings from which the systemd unit of an etcd member is rendered.
type Etcd struct {
	Service
	Name    string     // name of the member, which is that of the host
	Address netip.Addr // address for clients and peers
	// QuotaBytes is the maximum size of the database. 0 means 8 GiB, the maximum that etcd's documentation
	// recommends. A large cluster can exceed etcd's default of 2 GiB, and etcd then rejects writes until an
	// operator frees space.
	QuotaBytes int64
}

// Files returns the member's systemd unit. The list of members is needed only to join, and is in a separate file
// (see EtcdJoin). If the unit had that list, each new member would change the unit and restart every member. "CIS"
// numbers refer to the CIS Kubernetes Benchmark.
func (e Etcd) Files() ([]File, error) {
	quota := e.QuotaBytes
	if quota == 0 {
		quota = 8 << 30
	}
	client, peer := url(e.Address, EtcdClientPort), EtcdPeerURL(e.Address)
	return collect(func() (File, error) {
		return renderUnit(EtcdUnit, e.Service, args{
			"name":                        e.Name,
			"data-dir":                    EtcdDataDir,
			"listen-client-urls":          "https://127.0.0.1:2379," + client,
			"advertise-client-urls":       client,
			"listen-peer-urls":            peer,
			"initial-advertise-peer-urls": peer,
			"listen-metrics-urls":         fmt.Sprintf("http://127.0.0.1:%d", EtcdMetricsPort),
			"cert-file":                   cert("etcd/server"),
			"key-file":                    key("etcd/server"),
			"client-cert-auth":            "true", // CIS 2.2
			"trusted-ca-file":             cert("etcd/ca"),
			"peer-cert-file":              cert("etcd/peer"),
			"peer-key-file":               key("etcd/peer"),
			"peer-client-cert-auth":       "true", // CIS 2.5
			"peer-trusted-ca-file":        cert("etcd/ca"),
			"cipher-suites":               suites,
			"tls-min-version":             "TLS1.2",
			"quota-backend-bytes":         strconv.FormatInt(quota, 10),
			// As with kubeadm: a member with corrupt data stops instead of serving, and API servers
			// receive progress events for idle watches.
			"feature-gates":                  "InitialCorruptCheck=true",
			"watch-progress-notify-interval": "5s",
		}, 30)
	})
}

// EtcdJoin describes the environment file from which a member learns its peers at its first start. The file is
// written before that start and deleted once the member is healthy. Without the file, the unit has the initial
// cluster state "existing" and no peers, so a member that has lost its data refuses to start. If the file stayed,
// such a member could create a new cluster.
type EtcdJoin struct {
	New     bool                  // create a new cluster with these members; otherwise join an existing one
	Token   string                // UID of the cluster, which keeps members of different clusters apart
	Members map[string]netip.Addr // by name: all members, including the joining one
}

// File returns the environment file for etcd's unit.
func (j EtcdJoin) File() (File, error) {
	if j.Token == "" || len(j.Members) == 0 {
		return File{}, fmt.Errorf("manifests: etcd join: no token or no members")
	}
	state := "existing"
	if j.New {
		state = "new"
	}
	var members []string
	for _, name := range slices.Sorted(maps.Keys(j.Members)) {
		members = append(members, name+"="+EtcdPeerURL(j.Members[name]))
	}
	text := fmt.Sprintf("ETCD_INITIAL_CLUSTER=%s\nETCD_INITIAL_CLUSTER_STATE=%s\nETCD_INITIAL_CLUSTER_TOKEN=%s\n", strings.Join(members, ","), state, j.Token)
	return File{EtcdJoinPath, 0o644, []byte(text), Nothing}, nil
}

// EtcdPeerURL returns the URL at which etcd's peers reach the member with an address.
func EtcdPeerURL(a netip.Addr) string { return url(a, EtcdPeerPort) }

func url(a netip.Addr, port uint16) string {
	return "https://" + netip.AddrPortFrom(a, port).String()
}
