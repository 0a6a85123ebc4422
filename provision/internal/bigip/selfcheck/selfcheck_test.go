package selfcheck

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/droverctl/drover/inventory/tiertest"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/bigip/bgp"
	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
	"github.com/droverctl/drover/provision/internal/bigip/lbconfig"
	"github.com/droverctl/drover/provision/sim/bigiptest"
)

// world is a pair of BIG-IPs on which others have objects, and a routing shell.
type world struct {
	Test
	t       *testing.T
	devices []*bigiptest.Device
	shell   *zebos
	// between, if not nil, gets the requests instead of the device.
	between func(http.ResponseWriter, *http.Request, http.Handler)
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{t: t, shell: &zebos{lines: []string{"router bgp 64512", " neighbor 10.77.0.1 remote-as 65000", " neighbor 10.77.0.1 password upstream-secret"}}}
	w.Test = Test{
		Cluster: "acme-prod", Save: true, BGP: true, Shell: func() (host.Writer, error) { return w.shell, nil },
		Device: lbconfig.Device{Name: "f5-a", Partition: "acme_k8s", Ranges: []lbconfig.Range{{First: netip.MustParseAddr("10.77.1.1"), Last: netip.MustParseAddr("10.77.1.9")}}},
		Peering: bgp.Peering{
			Cluster: "acme-prod", BigIP: "f5-a", LocalAS: 64512, ClusterAS: 64512, BlockSize: 26,
			PodCIDR: netip.MustParsePrefix("10.77.128.0/17"), ServiceCIDR: netip.MustParsePrefix("10.77.64.0/18"),
		},
	}
	for _, name := range []string{"lb1.acme.com", "lb2.acme"} {
		d := bigiptest.New(bigiptest.Options{Hostname: name, AssumeUp: true, ManagersSave: true})
		d.AddPartition("acme_k8s")
		d.AddPartition("acme_bank")
		d.AddUser("acme-robot", "hunter2-hunter2", bigiptest.Manager, "acme_k8s")
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if w.between != nil {
				w.between(out, r, d)
			} else {
				d.ServeHTTP(out, r)
			}
		}))
		server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
		server.StartTLS()
		t.Cleanup(server.Close)
		ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
		w.devices = append(w.devices, d)
		w.Units = append(w.Units, icontrol.Config{URL: server.URL, User: "acme-robot", Password: "hunter2-hunter2", CA: string(ca), RetryPause: time.Microsecond})
	}
	w.do("POST", "ltm/pool", `{"name": "/acme_k8s/payroll", "members": [{"name": "/Common/payroll-db:5432", "address": "10.77.2.1"}]}`)
	w.do("POST", "ltm/virtual", `{"name": "/acme_k8s/payroll", "destination": "/acme_k8s/10.77.1.9:443", "ipProtocol": "tcp", "pool": "/acme_k8s/payroll"}`)
	bigiptest.Pair(w.devices[0], w.devices[1], bigiptest.PairOptions{Group: "acme-group", OtherPending: true, Lag: 1})
	return w
}

func (w *world) do(method, path, body string) {
	if _, err := w.devices[0].Do(method, path, body); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) all() string {
	return w.devices[0].Dump() + w.devices[1].Dump() + strings.Join(w.shell.lines, "\n")
}

// run returns the report, and a line for each step that is not ok.
func (w *world) run() (report Report, notOK string) {
	report, err := w.Run(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	for _, r := range report.Results {
		if r.Outcome != OK {
			notOK += string(r.Outcome) + " " + r.Step + ": " + r.Text + "\n"
		}
	}
	return report, notOK
}

// sends changes what the device is sent, and answers what it answers.
func (w *world) sends(old, new string) {
	w.between = func(out http.ResponseWriter, r *http.Request, d http.Handler) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(regexp.MustCompile(old).ReplaceAll(body, []byte(new))))
		r.URL.RawQuery = regexp.MustCompile(old).ReplaceAllString(r.URL.RawQuery, new)
		d.ServeHTTP(out, r)
	}
}

func (w *world) answers(old, new string) {
	w.between = func(out http.ResponseWriter, r *http.Request, d http.Handler) {
		answer := httptest.NewRecorder()
		d.ServeHTTP(answer, r)
		out.WriteHeader(answer.Code)
		_, _ = out.Write(regexp.MustCompile(old).ReplaceAll(answer.Body.Bytes(), []byte(new)))
	}
}

// zebos is a routing shell. A neighbor has a copy of its group's first password.
type zebos struct {
	host.Writer
	lines                  []string
	off, silent, keepsCopy bool
	drops                  string
}

func (*zebos) Name() string { return "f5-a" }

func (z *zebos) Probe(_ context.Context, c host.Cmd) (res host.Result, _ error) {
	if z.off {
		res.Stdout = []byte("Dynamic routing is not enabled for route domain 0.\n")
	} else if slices.Contains(c.Argv, "show running-config") {
		res.Stdout = []byte(strings.Join(z.lines, "\n") + "\n!\nend\n")
	}
	return res, nil
}

func (z *zebos) Run(_ context.Context, c host.Cmd) (res host.Result, _ error) {
	text, _ := io.ReadAll(c.Stdin)
	remove := func(part string) {
		z.lines = slices.DeleteFunc(z.lines, func(line string) bool { return strings.Contains(line, part) })
	}
	for _, line := range strings.Split(string(text), "\n") {
		switch words := strings.Fields(line); {
		case line == "write":
			return res, io.ErrUnexpectedEOF
		case len(words) < 3 || slices.Contains(z.lines, line) || words[2] == z.drops:
		case words[2] == "no-such-setting":
			if !z.silent {
				res.Stdout = []byte("% Invalid input detected at '^' marker.\n")
			}
		case words[0] == "no" && words[3] == "password":
			if remove(" neighbor " + scratch + " password"); !z.keepsCopy {
				remove(" neighbor 198.19.254.1 password")
			}
		case words[0] == "no":
			remove(strings.Join(words[1:3], " "))
		case words[0] == "ip":
			z.lines = slices.Insert(z.lines, 0, line)
		case words[1] == "198.19.254.1":
			z.lines = append(z.lines, line, " neighbor 198.19.254.1 password "+firstPassword)
		default:
			z.lines = append(z.lines, line)
		}
	}
	return res, nil
}

func TestItPassesAndLeavesNothing(t *testing.T) {
	w := newWorld(t)
	before := w.all()
	if _, notOK := w.run(); notOK != "" || w.all() != before || w.devices[0].Tokens("acme-robot") > 0 {
		t.Errorf("%sleft:\n%s", notOK, w.all())
	}
}

// On a real device no monitor of the test gets an answer.
func TestItPassesWithMembersThatAreDown(t *testing.T) {
	w := newWorld(t)
	w.between = func(out http.ResponseWriter, r *http.Request, d http.Handler) {
		for _, pool := range w.devices[0].Config().Pools {
			for _, m := range pool.Members {
				w.devices[0].SetHealth(pool.Name, m.Name, m.Addr.Addr() == testAddress(3))
			}
		}
		d.ServeHTTP(out, r)
	}
	if _, notOK := w.run(); notOK != "" {
		t.Error(notOK)
	}
}

func TestWithoutFlagsItSavesSyncsAndEntersNothing(t *testing.T) {
	w := newWorld(t)
	w.Save, w.BGP, w.shell.lines = false, false, nil
	w.OnlyRead = true
	if w.run(); len(w.devices[0].Writes()) > 0 {
		t.Errorf("the reading half writes %v", w.devices[0].Writes())
	}
	w.OnlyRead = false
	report, notOK := w.run()
	if len(report.Failed()) > 0 || w.shell.lines != nil || slices.ContainsFunc(w.devices[0].Writes(), func(write bigiptest.Write) bool { return !strings.HasPrefix(write.Path, "ltm/") }) {
		t.Errorf("%swritten: %v, %v", notOK, w.devices[0].Writes(), w.shell.lines)
	}
}

func TestItNamesEachFault(t *testing.T) {
	for want, fault := range map[string]func(*world){
		`deviates make a Service: .*identifiers must be provided`:       func(w *world) { w.sends(`"name":("[^"]*","context")`, `"fullPath":$1`) },
		`warning read the routing shell: .*extended-asn-cap.*10.77.0.1`: func(w *world) { w.Peering.ClusterAS = 4200000000 },
		`deviates change its password: .*keeps the former`:              func(w *world) { w.shell.keepsCopy = true },
		`deviates save and sync: .*sync the group by hand`:              func(w *world) { w.devices[0].Deny("GET cm/device-group/") },
		`warning make a Service: others use 10.77.1.8`: func(w *world) {
			w.do("POST", "ltm/virtual", `{"name": "/acme_bank/vault", "destination": "/acme_bank/10.77.1.8:443", "ipProtocol": "tcp"}`)
		},
		`deviates make a Service: cannot set send of monitor`:          func(w *world) { w.sends(`1&c`, `1\u0026c`) },
		`deviates keep a TCP profile of others: .*duplicate profiles`:  func(w *world) { w.answers(`nameReference`, "other") },
		`warning read the system's state: .*sys/ready, auth/partition`: func(w *world) { w.devices[0].Deny("GET sys/ready", "GET auth/partition") },
		`warning save and sync: .*cannot save`:                         func(w *world) { w.devices[0].Deny("POST sys/config") },
		`denied make a Service`:                                        func(w *world) { w.devices[0].AddUser("acme-robot", "hunter2-hunter2", bigiptest.Operator, "acme_k8s") },
		`warning read the user's role: .*administrator`:                func(w *world) { w.devices[0].AddUser("acme-robot", "hunter2-hunter2", bigiptest.Administrator, "") },
		`denied log in: .*Password expired`:                            func(w *world) { w.devices[0].ExpirePassword("acme-robot") },
		`deviates read the routing shell: .*routing-protocol add`:      func(w *world) { w.shell.off = true },
		`deviates read in pages`:                                       func(w *world) { w.sends(`skip=\d+`, "skip=0") },
		`warning give a token back`: func(w *world) {
			w.between = func(out http.ResponseWriter, r *http.Request, d http.Handler) {
				if r.Method == http.MethodDelete && strings.Contains(r.URL.Path, "tokens") {
					r.URL.Path = "/mgmt/shared/authz/tokens"
				}
				d.ServeHTTP(out, r)
			}
		},
		`deviates make a Service: cannot set enforcement`: func(w *world) { w.sends(`"maxHeaderCount":256`, `"maxHeaderCount":64`) },
		`warning enter a wrong line`:                      func(w *world) { w.shell.silent = true },
		`deviates enter a peer-group: .*timers`:           func(w *world) { w.shell.drops = "timers" },
		`deviates read the pair's state: .*is in no device group`: func(w *world) {
			w.do("PATCH", "sys/folder/~acme_k8s", `{"deviceGroup": "none", "inheritedDevicegroup": "false"}`)
		},
	} {
		t.Run(want, func(t *testing.T) {
			w := newWorld(t)
			fault(w)
			before := w.devices[0].Dump()
			if _, notOK := w.run(); !regexp.MustCompile(want).MatchString(notOK) || w.devices[0].Dump() != before {
				t.Errorf("something is left: %t; got:\n%s", w.devices[0].Dump() != before, notOK)
			}
		})
	}
}

// From one write on, the run reaches the device no more.
func TestTheRunAfterAKilledOneLeavesNothing(t *testing.T) {
	w := newWorld(t)
	w.Save, w.Shell = false, nil
	before := w.devices[0].Dump()
	var left atomic.Int64
	w.between = func(out http.ResponseWriter, r *http.Request, d http.Handler) {
		if left.Load() <= 0 && strings.Contains(r.URL.Path, "/tm/") {
			panic(http.ErrAbortHandler)
		}
		if d.ServeHTTP(out, r); r.Method != http.MethodGet && strings.Contains(r.URL.Path, "/tm/") {
			left.Add(-1)
		}
	}
	stride := int64(13)
	if tiertest.IsSoak() {
		stride = 1
	}
	for n := int64(1); ; n += stride {
		left.Store(n)
		if w.run(); left.Load() > 0 {
			t.Logf("it has %d writes", n-left.Load())
			return
		}
		left.Store(1 << 20)
		if report, notOK := w.run(); len(report.Failed()) > 0 || w.devices[0].Dump() != before {
			t.Fatalf("after write %d:\n%sleft:\n%s", n, notOK, w.devices[0].Dump())
		}
	}
}

func TestAPeerGroupThatWasLeftIsNamedAndRemoved(t *testing.T) {
	w := newWorld(t)
	w.Units, w.BGP = nil, false
	before := w.all()
	w.shell.lines = append(w.shell.lines, " neighbor "+scratch+" peer-group")
	if _, notOK := w.run(); !strings.Contains(notOK, "an earlier run has left") {
		t.Error(notOK)
	}
	if w.BGP = true; w.all() == before {
		t.Error("it was removed without the flag")
	}
	if _, notOK := w.run(); w.all() != before {
		t.Error(notOK, w.all())
	}
}

func TestAnInterruptedRunRemovesWhatItHasMade(t *testing.T) {
	w := newWorld(t)
	before := w.all()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w.Done = func(r Result) {
		if r.Step == "use a node of others" {
			cancel()
		}
	}
	if _, err := w.Run(ctx); err != nil || w.all() != before {
		t.Errorf("%v; left:\n%s", err, w.all())
	}
}

func TestTheRecordTellsNothingOfTheOwner(t *testing.T) {
	w := newWorld(t)
	w.do("POST", "ltm/virtual", `{"name": "/acme_bank/vault", "destination": "/acme_bank/10.77.1.8:443", "ipProtocol": "tcp"}`)
	report, _ := w.run()
	if found := regexp.MustCompile(`.*(acme|payroll|vault|hunter2|10\.77\.|127\.0|upstream|lb[12]|oken":).*`).FindAll(report.Record, 10); found != nil {
		t.Errorf("%s", bytes.Join(found, []byte("\n")))
	}
	for _, want := range []string{`"name": "/Common/tcp"`, "0107176c", "Changes Pending", "serverside.curConns", "timers 3 10", `"defaultsFrom": "/Common/http"`, `"maxHeaderCount": 256`} {
		if !bytes.Contains(report.Record, []byte(want)) || !json.Valid(report.Record) {
			t.Errorf("it lacks %s", want)
		}
	}
}
