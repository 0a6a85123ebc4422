package lock

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
)

// shy refuses some times without showing a claim: it was withdrawn between its two
// looks.
type shy struct {
	*modelMaster
	times int
}

func (s *shy) RunUnfenced(ctx context.Context, c host.Cmd) (host.Result, error) {
	if c.Argv[4] == "take" && s.times > 0 {
		s.times--
		return host.Result{Stdout: []byte("@@drover-lock@@ begin\n@@drover-lock@@ end busy\n")}, nil
	}
	return s.modelMaster.RunUnfenced(ctx, c)
}

// A claim that is gone when its master tells of it is nobody's fault: it is tried
// again, and not for ever.
func TestAClaimThatIsGoneIsNotInTheWay(t *testing.T) {
	w := newWorld(1, 1)
	f := w.fleet()
	f.Masters = []Conn{&shy{w.masters[0], 2}}
	if h, err := f.acquire(t.Context(), Request{Claim: claimOf("a")}); err != nil || h.Epoch != 1 {
		t.Errorf("%+v, %v", h, err)
	}
	began := w.now
	f.Masters = []Conn{&shy{w.masters[0], 1000}}
	_, err := f.acquire(t.Context(), Request{Claim: claimOf("b"), Observed: Observation{Epoch: 1}})
	var few *NoQuorumError
	if !errors.As(err, &few) || !strings.Contains(err.Error(), `0 of 1 masters answered, and a majority is needed: m1 says "busy", and shows no claim that is in the way`) {
		t.Errorf("%v", err)
	}
	if w.now.Sub(began) < withdrawTime {
		t.Errorf("it was given up after %s", w.now.Sub(began))
	}
}

// Too few masters are an error at once, which tells of each why.
func TestTooFewMasters(t *testing.T) {
	w := newWorld(3, 1)
	w.masters[1].down = true
	f := w.fleet()
	w.masters[2].down = true // it was reached a moment ago
	_, err := f.acquire(t.Context(), Request{Claim: claimOf("a")})
	var few *NoQuorumError
	if !errors.As(err, &few) || few.Have != 1 || few.Of != 3 {
		t.Fatalf("%v", err)
	}
	for _, why := range []string{"m2: away", "m3: no answer"} {
		if !strings.Contains(err.Error(), why) {
			t.Errorf("%q is not in: %v", why, err)
		}
	}
	w.masters[1].down, w.masters[2].down = false, false
	if s := w.fleet().Show(t.Context()); s.Held || s.Entry.Epoch != 1 || !s.Entry.Released {
		t.Errorf("what was claimed was not given back: %+v", s)
	}
}

// Who breaks a lock takes it from those whose claims were seen, and not from somebody
// who took it meanwhile, be it with an epoch that was seen elsewhere.
func TestOnlyWhoWasSeenIsBroken(t *testing.T) {
	w := newWorld(3, 1)
	f := w.fleet()
	third := f.Masters[2]
	if a, err := f.ask(t.Context(), third, call{verb: "take", epoch: 2, claim: claimOf("a")}); err != nil || a.result != granted {
		t.Fatalf("%+v, %v", a, err)
	}
	seen := f.Show(t.Context())
	later, err := f.acquire(t.Context(), Request{Claim: claimOf("b"), Observed: Observation{Epoch: 1}})
	if err != nil || later.Epoch != 2 {
		t.Fatalf("%+v, %v", later, err)
	}
	seize := Request{Claim: claimOf("c"), Observed: Observation{Epoch: 2}, Break: seen.Runs}
	if _, err := f.acquire(t.Context(), seize); err == nil || !strings.Contains(err.Error(), "taken by another drover just now") {
		t.Errorf("%v", err)
	}
	if lost, err := later.renewOnce(t.Context(), nil); lost || err != nil {
		t.Errorf("lost: %t, %v", lost, err)
	}
	seize.Break, seize.Observed.Epoch = f.Show(t.Context()).Runs, 3
	if _, err := f.acquire(t.Context(), seize); err != nil {
		t.Errorf("after another look: %v", err)
	}
}

// A start above the hosts' epochs neither takes the lock from its holder nor hides a run that came in between.
func TestAStartAboveTheHosts(t *testing.T) {
	ahead := Request{Claim: claimOf("a"), Observed: Observation{HostEpoch: 35}}
	for _, between := range []string{"nobody", "a holder", "a run that has ended"} {
		f := newWorld(3, 1).fleet()
		if between != "nobody" {
			other, err := f.acquire(t.Context(), Request{Claim: claimOf("b")})
			if err != nil {
				t.Fatal(err)
			}
			if between != "a holder" {
				other.giveBack()
			}
		}
		l, err := f.acquire(t.Context(), ahead)
		if errors.As(err, new(*BusyError)) != (between == "a holder") || err == nil && (l.Epoch != 36 || l.Fresh != (between == "nobody")) {
			t.Errorf("after %s: %+v, %v", between, l, err)
		}
	}
}
