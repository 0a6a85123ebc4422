package labtest

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// BenchmarkController measures what the controller on a real master takes in a cluster of 1,000 nodes: the most memory
// after all their kubelets have asked for certificates at once, and processor time in the three minutes after that.
// The nodes are objects without machines.
func BenchmarkController(b *testing.B) {
	const master, nodes, idle = "kube-master-1", 1000, 3 * time.Minute
	c := begin(b, benchLab, shape{Masters: 1, Nodes: 1, Routers: 1})
	b.Cleanup(func() { c.Run(b, "down") })
	c.bootstrap(b)
	post := func(user, path, body string) {
		config := c.config(b, "", c.at(master)+":6443")
		if user != "" {
			config.Impersonate = rest.ImpersonationConfig{UserName: user, Groups: []string{"system:nodes", "system:authenticated"}}
		}
		client, err := rest.RESTClientFor(config)
		if err == nil {
			err = client.Post().AbsPath(path).SetHeader("Content-Type", "application/json").Body([]byte(body)).Do(b.Context()).Error()
		}
		if err != nil {
			b.Fatal(err)
		}
	}
	addresses, recorded := map[string]string{}, []string{}
	for i, at := 0, netip.MustParseAddr("198.18.0.1"); i < nodes; i, at = i+1, at.Next() {
		name := fmt.Sprintf("node-%04d", i)
		addresses[name], recorded = at.String(), append(recorded, fmt.Sprintf("%q: %q", name, at))
		post("", "/api/v1/nodes", fmt.Sprintf(`{"metadata": {"name": %q}}`, name))
	}
	c.kubectl(b, "patch", "-n", "kube-system", "configmap", "drover-addresses", "-p", `{"data": {`+strings.Join(recorded, ",")+`}}`)
	for name, at := range addresses {
		post("system:node:"+name, "/apis/certificates.k8s.io/v1/certificatesigningrequests", servingRequest(b, name, name, name, at))
	}
	labkit.Await(b, 5*time.Minute, "all certificates to be issued", func() error {
		if n := strings.Count(c.kubectl(b, "get", "csr"), "Approved,Issued"); n < nodes {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})
	// The peak of its resident memory in KiB, and the nanoseconds that its threads have run.
	used := func() (peak, ran float64) {
		got := c.ssh(b, master, `cd /proc/$(systemctl show -P MainPID drover-controller) && awk '/^VmHWM/ { print $2 }' status &&
awk '{ n += $1 } END { printf "%.0f\n", n }' task/*/schedstat`)
		if _, err := fmt.Sscan(got, &peak, &ran); err != nil || ran == 0 {
			b.Fatalf("%q: %v", got, err)
		}
		return peak, ran
	}
	for b.Loop() {
		_, before := used()
		time.Sleep(idle)
		peak, after := used()
		mb, percent := peak*1024/1e6, 100*(after-before)/float64(idle)
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(mb, "MB")
		b.ReportMetric(percent, "%-of-a-core")
	}
}
