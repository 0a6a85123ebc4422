package labtest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// The virtual address, and the addresses of the clients behind f5-a and f5-b.
const (
	virtualAddress = "192.0.2.10"
	clientA        = "198.18.1.2"
	clientB        = "198.18.2.2"
)

// balanced is a lab whose two BIG-IPs are a pair, and whose two nodes answer at port 7000.
type balanced struct {
	lab
	*testing.T
}

// answerAt has a node answer each line and datagram with its name and the address that it came from.
func (b balanced) answerAt(node string) (stop func()) {
	var tcp net.Listener
	var udp net.PacketConn
	if err := labkit.Within(b.Namespace(node), func() (err error) {
		if tcp, err = net.Listen("tcp4", ":7000"); err == nil {
			udp, err = net.ListenPacket("udp4", ":7000")
		}
		return err
	}); err != nil {
		b.Fatal(err)
	}
	answer := func(from net.Addr) []byte {
		host, _, _ := strings.Cut(from.String(), ":")
		return []byte(node + " " + host + "\n")
	}
	go func() {
		for c, err := tcp.Accept(); err == nil; c, err = tcp.Accept() {
			go func(c net.Conn) {
				defer c.Close()
				for lines := bufio.NewScanner(c); lines.Scan(); {
					c.Write(answer(c.RemoteAddr()))
				}
			}(c)
		}
	}()
	go func() {
		datagram := make([]byte, 100)
		for _, from, err := udp.ReadFrom(datagram); err == nil; _, from, err = udp.ReadFrom(datagram) {
			udp.WriteTo(answer(from), from)
		}
	}()
	stop = func() { tcp.Close(); udp.Close() }
	b.Cleanup(stop)
	return stop
}

// as makes a request to f5-a.
func (b balanced) as(user, method, path, body string) (string, error) {
	return labkit.Manage(b.Context(), "https://"+b.Net+".5", user, method, path, body)
}

func (b balanced) manage(method, path, body string) string {
	b.Helper()
	reply, err := b.as(labkit.BigIPUser, method, path, body)
	if err != nil {
		b.Fatal(err)
	}
	return reply
}

func askOn(c net.Conn, want string) error {
	c.SetDeadline(time.Now().Add(3 * time.Second))
	if _, err := io.WriteString(c, "?\n"); err != nil {
		return err
	}
	got, err := bufio.NewReader(c).ReadString('\n')
	if err == nil && got != want+"\n" {
		err = fmt.Errorf("got %q, want %q", got, want)
	}
	return err
}

// await returns the first new connection from behind a BIG-IP that gets the answer want.
func (b balanced) await(behind, protocol string, port int, want string) (c net.Conn) {
	b.Helper()
	labkit.Await(b.T, 30*time.Second, fmt.Sprintf("%s port %d from behind %s", protocol, port, behind), func() (err error) {
		if c, err = b.DialBehind(behind)(b.Context(), protocol, fmt.Sprint(virtualAddress, ":", port)); err != nil {
			return err
		}
		if err = askOn(c, want); err != nil {
			c.Close()
		}
		return err
	})
	b.Cleanup(func() { c.Close() })
	return c
}

func (b balanced) awaitReset(c net.Conn) {
	b.Helper()
	c.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		b.Errorf("got %v, want a reset", err)
	}
}

// What is configured through the API decides about the traffic of the clients, also through failovers and a reboot.
func TestBigIP(t *testing.T) {
	b := balanced{shared(t), t}
	a, peer := b.Net+".5", b.Net+".6"
	if _, err := b.as("admin", "GET", "sys/version", ""); err != nil {
		t.Fatalf("without a services block: %v", err)
	}
	content, err := os.ReadFile(sharedInventory())
	if err != nil {
		t.Fatal(err)
	}
	paired := filepath.Join(labkit.WorkDir(), "paired.hcl")
	block := labkit.Services(virtualAddress, fmt.Sprintf(`urls = ["https://%s", "https://%s"]`, a, peer))
	if err := os.WriteFile(paired, []byte(strings.Replace(string(content), "as_number = 64512\n", "as_number = 64512\n"+block, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	b.Must(t, "up", paired)
	b.answerAt("kube-node-1")
	stopSecond := b.answerAt("kube-node-2")

	b.manage("POST", "ltm/monitor/tcp", `{"name":"quick","partition":"lab","interval":1,"timeout":3}`)
	b.manage("POST", "ltm/pool", fmt.Sprintf(`{"name":"p","partition":"lab","monitor":"/lab/quick and /Common/gateway_icmp","serviceDownAction":"reset",
		"members":[{"name":"%[1]s.21:7000","partition":"lab"},{"name":"%[1]s.22:7000","partition":"lab"}]}`, b.Net))
	virtual := func(protocol string, port int, snat string) {
		b.manage("POST", "ltm/virtual", fmt.Sprintf(`{"name":"%[1]s%[2]d","partition":"lab","destination":"/lab/%[3]s:%[2]d","ipProtocol":%[1]q,
			"pool":"/lab/p","profiles":["fastL4"],"sourceAddressTranslation":{"type":%[4]q}}`, protocol, port, virtualAddress, snat))
	}
	for _, protocol := range []string{"tcp", "udp"} {
		virtual(protocol, 443, "automap")
		virtual(protocol, 81, "none")
		b.await("f5-a", protocol, 443, "kube-node-1 "+a).Close()
		b.await("f5-b", protocol, 443, "kube-node-2 "+a).Close()
		b.await("f5-a", protocol, 81, "kube-node-1 "+clientA).Close()
		b.await("f5-b", protocol, 81, "kube-node-2 "+clientB).Close()
	}
	b.manage("POST", "sys/config", `{"command":"save"}`)

	t.Log("a disabled member keeps its connection, also while the API is away; a deleted one loses it")
	first := "ltm/pool/~lab~p/members/~lab~" + b.Net + ".21:7000"
	open := b.await("f5-a", "tcp", 443, "kube-node-1 "+a)
	b.manage("PATCH", first, `{"session":"user-disabled"}`)
	if stats := b.manage("GET", first+"/stats", ""); strings.Contains(stats, `"serverside.curConns":{"value":0}`) || !strings.Contains(stats, "serverside.curConns") {
		t.Errorf("no connection is counted: %s", stats)
	}
	for _, action := range [][]string{{"api", "away"}, {"restart", "1h"}} {
		b.Must(t, append([]string{"bigip", "f5-a"}, action...)...)
		if _, err := b.as("admin", "GET", "sys/version", ""); err == nil {
			t.Errorf("%s: the API answers", action)
		}
		if err := askOn(open, "kube-node-1 "+a); err != nil {
			t.Errorf("%s: %v", action, err)
		}
		b.Must(t, "bigip", "f5-a", "api", "running")
	}
	if shown := b.Must(t, "bigip", "f5-a"); !strings.Contains(shown, "is active, in a pair with f5-b") || !strings.Contains(shown, "draining") {
		t.Errorf("it shows\n%s", shown)
	}
	b.manage("DELETE", first, "")
	b.manage("POST", "cm", `{"command":"run","utilCmdArgs":"config-sync to-group failover"}`)
	b.awaitReset(open)

	t.Log("after a failover the other unit serves both clients, and its monitor finds a member down")
	open = b.await("f5-a", "tcp", 443, "kube-node-2 "+a)
	b.Must(t, "bigip", "f5-a", "failover")
	b.awaitReset(open)
	b.await("f5-b", "tcp", 81, "kube-node-2 "+clientB)
	open = b.await("f5-a", "tcp", 443, "kube-node-2 "+peer)
	stopSecond()
	b.awaitReset(open)
	b.answerAt("kube-node-2")

	t.Log("a reboot brings back what was saved, and the standby takes over from a unit that goes off")
	b.Must(t, "bigip", "f5-a", "failover")
	b.Must(t, "bigip", "f5-a", "reboot")
	b.await("f5-a", "tcp", 443, "kube-node-2 "+peer)
	if s := b.BigIP(t, "f5-a"); s.State != "standby" || len(s.Virtuals) != 4 || len(s.Virtuals[0].Members) != 2 {
		t.Errorf("f5-a after its reboot: %+v", s)
	}
	b.Must(t, "bigip", "f5-b", "failover")
	b.await("f5-a", "udp", 81, "kube-node-1 "+clientA)

	for _, name := range []string{"virtual/~lab~tcp443", "virtual/~lab~tcp81", "virtual/~lab~udp443", "virtual/~lab~udp81", "pool/~lab~p"} {
		b.manage("DELETE", "ltm/"+name, "")
	}
	if s := b.BigIP(t, "f5-a"); len(s.Problems) > 0 {
		t.Error(s.Problems)
	}
	if routes := b.SSH(t, "f5-a", "ip route show table local"); strings.Contains(routes, virtualAddress) {
		t.Errorf("the router still has the virtual address:\n%s", routes)
	}
}
