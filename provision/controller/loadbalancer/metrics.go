package loadbalancer

import (
	"maps"

	"github.com/prometheus/client_golang/prometheus"
)

// collector has the metrics of the current session. They end with it, and a value that could not be read is left
// out, so that nothing reads as zero or as current that is not.
type collector struct {
	session func() *session

	up, writes, addresses                       *prometheus.Desc
	members, open, connections, requests, bytes *prometheus.Desc
}

func newCollector(current func() *session) collector {
	ofDevice := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("drover_bigip_"+name, help, append([]string{"bigip"}, labels...), nil)
	}
	ofService := func(name, help string, labels ...string) *prometheus.Desc {
		return ofDevice("service_"+name, help, append([]string{"namespace", "service"}, labels...)...)
	}
	return collector{
		session:     current,
		up:          ofDevice("up", "1 if the last reading of the BIG-IP has succeeded."),
		writes:      ofDevice("writes_total", "Writes to the BIG-IP that have created or changed a Service."),
		addresses:   ofDevice("addresses", "Addresses of the BIG-IP's ranges that are used or free.", "state"),
		members:     ofService("members", "Members of the Service's pools that are up, down, checking or draining.", "state"),
		open:        ofService("open_connections", "Connections of clients that are open."),
		connections: ofService("connections_total", "Connections of clients."),
		requests:    ofService("requests_total", "Requests of clients to ports with appProtocol http. A Service without such a port has none."),
		bytes:       ofService("bytes_total", "Bytes from clients (in) and to clients (out).", "direction"),
	}
}

// Describe sends nothing, which registers the collector as one whose metrics come and go.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	if s := c.session(); s != nil {
		for _, d := range s.devices {
			c.collect(out, d)
		}
	}
}

func (c collector) collect(out chan<- prometheus.Metric, d *device) {
	send := func(desc *prometheus.Desc, kind prometheus.ValueType, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, kind, value, append([]string{d.Name}, labels...)...)
	}
	d.mu.Lock()
	h, states, traffic := d.health, maps.Clone(d.states), d.traffic
	d.mu.Unlock()
	send(c.writes, prometheus.CounterValue, float64(h.writes))
	if h.read.IsZero() || h.err != nil {
		send(c.up, prometheus.GaugeValue, 0)
		return
	}
	send(c.up, prometheus.GaugeValue, 1)
	all, used := d.book.count()
	send(c.addresses, prometheus.GaugeValue, used, "used")
	send(c.addresses, prometheus.GaugeValue, all-used, "free")
	for key, state := range states {
		members := map[string]float64{"up": 0, "down": 0, "checking": 0, "draining": 0}
		for _, p := range state.Ports {
			for _, m := range p.Members {
				switch {
				case m.Draining:
					members["draining"]++
				case m.Up:
					members["up"]++
				case m.Down:
					members["down"]++
				default:
					members["checking"]++
				}
			}
		}
		for name, n := range members {
			send(c.members, prometheus.GaugeValue, n, key.Namespace, key.Name, name)
		}
		if t, known := traffic[key]; known {
			send(c.open, prometheus.GaugeValue, float64(t.Open), key.Namespace, key.Name)
			send(c.connections, prometheus.CounterValue, float64(t.Connections), key.Namespace, key.Name)
			if t.HTTP {
				send(c.requests, prometheus.CounterValue, float64(t.Requests), key.Namespace, key.Name)
			}
			send(c.bytes, prometheus.CounterValue, float64(t.BytesIn), key.Namespace, key.Name, "in")
			send(c.bytes, prometheus.CounterValue, float64(t.BytesOut), key.Namespace, key.Name, "out")
		}
	}
}
