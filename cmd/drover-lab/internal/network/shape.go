package network

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/droverctl/drover/cmd/drover-lab/internal/topology"
)

// This file limits the bandwidth of a lab's network links with tc, to simulate slow hosts.

// Rate is a bandwidth in bits per second; 0 is unlimited.
type Rate int64

var rateForm = regexp.MustCompile(`^([1-9][0-9]{0,8})(kbit|mbit|gbit)$`)

// ParseRate reads "50mbit" (also kbit, gbit) or "none".
func ParseRate(s string) (Rate, error) {
	if s == "none" {
		return 0, nil
	}
	m := rateForm.FindStringSubmatch(s)
	if m == nil {
		return 0, fmt.Errorf("rate %q: want a number and kbit, mbit or gbit, as in 50mbit, or none", s)
	}
	n, err := strconv.ParseInt(m[1], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("rate %q: %w", s, err)
	}
	unit := map[string]int64{"kbit": 1e3, "mbit": 1e6, "gbit": 1e9}[m[2]]
	if rate := n * unit; rate >= 8e3 && rate <= 100e9 {
		return Rate(rate), nil
	}
	return 0, fmt.Errorf("rate %q: want 8kbit to 100gbit", s)
}

func (r Rate) String() string {
	switch {
	case r == 0:
		return "none"
	case r%1e9 == 0:
		return fmt.Sprintf("%dgbit", r/1e9)
	case r%1e6 == 0:
		return fmt.Sprintf("%dmbit", r/1e6)
	default:
		return fmt.Sprintf("%dkbit", r/1e3)
	}
}

// queueing returns the tc arguments of a token bucket filter for the rate. The burst is 20 ms of traffic: longer
// than any kernel timer tick, but negligible in a one-second transfer. The queue holds 100 ms, like a switch
// port.
func (r Rate) queueing() string {
	burst := max(int64(r)/8/50, 16*1024)
	return fmt.Sprintf("tbf rate %dbit burst %d latency 100ms", int64(r), burst)
}

// Shape limits the bandwidth of a party (a network endpoint of the lab, such as a machine) to rate in each
// direction.
func Shape(ctx context.Context, lab topology.Lab, party string, rate Rate) error {
	ports, err := partyPorts(lab, party)
	if err != nil {
		return err
	}
	var errs []error
	for n, port := range ports {
		// A qdisc limits outgoing traffic, so the one on the bridge port limits what the party receives.
		errs = append(errs, setQueue(ctx, fabricNS(lab.Name), port, rate))
		// The qdisc on the other end of the veth pair limits what the party sends.
		ns, link := Namespace(lab.Name, party), "eth"+strconv.Itoa(n)
		if party == topology.Admin { // the host that runs the lab, whose link is in the current namespace
			ns, link = "", topology.AdminLink(lab.Name)
		}
		errs = append(errs, setQueue(ctx, ns, link, rate))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("shape %s: %w", party, err)
	}
	return nil
}

// setQueue sets or removes the limit on the outgoing traffic of a link. The namespace "" is the current one.
func setQueue(ctx context.Context, namespace, link string, rate Rate) error {
	args := []string{"qdisc", "replace", "dev", link, "root"}
	if rate == 0 {
		args = append(args, "noqueue") // the default qdisc of a veth
	} else {
		args = append(args, strings.Fields(rate.queueing())...)
	}
	if namespace != "" {
		args = append([]string{"-n", namespace}, args...)
	}
	_, err := run(ctx, "", "tc", args...)
	return err
}
