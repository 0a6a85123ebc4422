package bgp

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// Calico names BIRD's protocols after the peer's address (confd's bird.cfg.template):
// Mesh_10_90_0_21, Global_10_90_0_5, Node_10_90_0_5, with the suffix _port_1179 for unusual ports.
var (
	birdName   = regexp.MustCompile(`^(?:Mesh|Global|Node)_(\d+_\d+_\d+_\d+)(?:_port_\d+)?$`)
	birdHeader = []string{"name", "proto", "table", "state", "since", "info"}
	birdCode   = regexp.MustCompile(`^\d{4}[- ]`) // the reply code that starts a line on the socket
	birdRoutes = regexp.MustCompile(`^Routes:\s+(\d+) imported,(?: \d+ filtered,)? (\d+) exported`)
)

// ParseBIRD parses the output of "show protocols" and "show protocols all" from BIRD, Calico's BGP daemon on a
// node. The text may come from birdcl or from BIRD's socket. Protocols other than Calico's BGP sessions are left
// out.
func ParseBIRD(text string) ([]Session, error) {
	var out []Session
	header, row := false, false // row: the next lines belong to the last session
	for line := range strings.Lines(text) {
		line = birdCode.ReplaceAllString(line, "")
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
		case strings.Join(words, " ") == strings.Join(birdHeader, " "):
			header = true
		case !header:
		case len(words) > 3 && !strings.HasSuffix(words[0], ":") && (words[1] == "BGP" || words[2] == "master"): // a row, in any state
			s, ok, err := birdRow(words)
			if err != nil {
				return nil, err
			}
			if row = ok; ok {
				out = append(out, s)
			}
		case row:
			out[len(out)-1].birdDetail(strings.TrimSpace(line))
		}
	}
	if !header {
		if strings.TrimSpace(text) == "" {
			return nil, errors.New("BIRD printed nothing")
		}
		return nil, fmt.Errorf("not what BIRD's \"show protocols\" prints: %q", firstLine(text))
	}
	return out, nil
}

// birdRow parses a row with the columns in birdHeader. It returns false if the row is not a BGP session of Calico.
func birdRow(words []string) (Session, bool, error) {
	m := birdName.FindStringSubmatch(words[0])
	if m == nil || words[1] != "BGP" {
		return Session{}, false, nil
	}
	peer, err := netip.ParseAddr(strings.ReplaceAll(m[1], "_", "."))
	if err != nil {
		return Session{}, false, fmt.Errorf("BIRD's protocol %q is named after no address", words[0])
	}
	// Without a BGP state, the protocol was not started, or was stopped.
	s := Session{Peer: peer, Name: words[0], State: "Idle", Reason: words[3], Waits: words[3] == "wait"}
	if len(words) > 4 {
		s.Uptime = words[4]
	}
	switch {
	case len(words) <= 5:
	case words[3] == "down" || words[3] == "flush": // only the last error follows
		s.Reason = strings.Join(words[5:], " ")
	default:
		s.State, s.Reason = State(words[5]), strings.Join(words[6:], " ")
	}
	return s, true, nil
}

// birdDetail reads the peer's AS number, the route counts or the state of a graceful restart from a line below a row.
func (s *Session) birdDetail(line string) {
	if rest, ok := strings.CutPrefix(line, "Neighbor AS:"); ok {
		if as, err := strconv.ParseUint(strings.TrimSpace(rest), 10, 32); err == nil {
			s.AS = uint32(as)
		}
	}
	if rest, ok := strings.CutPrefix(line, "GR recovery:"); ok {
		s.Awaited = strings.Contains(rest, "pending")
	}
	if m := birdRoutes.FindStringSubmatch(line); m != nil {
		s.Prefixes, _ = strconv.Atoi(m[1])
		s.Announced, _ = strconv.Atoi(m[2])
	}
}
