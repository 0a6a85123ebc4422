package imish

import (
	"context"
	"fmt"
	"io"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/zebos"
)

// runner executes parsed input for imish, the shell of the BIG-IP's routing suite ZebOS, on the FRRouting (FRR)
// daemons of a lab router.
type runner struct {
	frr            FRR
	stdout, stderr io.Writer
}

// step executes one command or one batch of configuration lines. It returns false if FRR rejected a line.
func (r runner) step(ctx context.Context, s step) (bool, error) {
	if s.command == nil {
		ok, err := r.apply(ctx, s.config)
		if err == nil && s.resets {
			_, err = r.frr.Show(ctx, "clear ip bgp *")
		}
		return ok, err
	}
	text, err := r.answer(ctx, *s.command)
	if err != nil {
		return false, err
	}
	if s.filter != nil {
		text = s.filter(text)
	}
	_, err = io.WriteString(r.stdout, text)
	return true, err
}

// apply translates configuration lines and sends them to FRR. It prints the lines that FRR rejects, and returns
// false if there are any.
func (r runner) apply(ctx context.Context, statements []zebos.Statement) (bool, error) {
	script := zebos.NewScript(statements)
	if script.Empty() {
		return true, nil
	}
	stdout, stderr, err := r.frr.Apply(ctx, script.Text())
	if err != nil {
		return false, err
	}
	refusals := script.Refusals(stdout, stderr)
	for _, x := range refusals {
		fmt.Fprintf(r.stdout, "%% %s\n", x.Reason)
		if x.Line == 0 { // FRR gave no line number
			fmt.Fprintf(r.stderr, "imish: refused: %s\n", x.Reason)
			continue
		}
		fmt.Fprintf(r.stderr, "imish: line %d: %q: refused: %s\n", x.Line, x.Text, x.Reason)
	}
	return len(refusals) == 0, nil
}

// answer runs a command on FRR and returns the output that ZebOS would print.
func (r runner) answer(ctx context.Context, c zebos.Command) (string, error) {
	switch c.Verb {
	case zebos.Write:
		if err := r.frr.Save(ctx); err != nil {
			return "", err
		}
		return "Building configuration...\n[OK]\n", nil
	case zebos.ShowRunning, zebos.ShowRunningBGP:
		return r.running(ctx, c)
	case zebos.ShowVersion:
		text, err := r.frr.Show(ctx, "show version")
		return zebos.Version(text), err
	case zebos.ShowBGPSummary:
		return r.render(ctx, func(docs ...[]byte) (string, error) { return zebos.BGPSummary(docs[0], docs[1]) },
			"show ip bgp summary json", "show ip bgp json")
	case zebos.ShowBGPNeighbors:
		return r.render(ctx, one(zebos.BGPNeighbors), "show ip bgp neighbors "+spaced(c.Target)+"json")
	case zebos.ShowBGPNeighborRoutes:
		return r.render(ctx, one(zebos.BGPTable), "show ip bgp neighbors "+c.Target+" routes json")
	case zebos.ShowBGP:
		if c.Target == "" {
			return r.render(ctx, one(zebos.BGPTable), "show ip bgp json")
		}
		return r.render(ctx, one(zebos.BGPEntry), "show ip bgp "+c.Target+" json")
	case zebos.ShowRoutes:
		return r.render(ctx, func(docs ...[]byte) (string, error) { return zebos.Routes(docs[0], c.Target) }, "show ip route json")
	case zebos.ShowRoute:
		return r.render(ctx, one(zebos.RouteDetail), "show ip route "+c.Target+" json")
	case zebos.ShowInterfaces:
		return r.render(ctx, one(zebos.InterfacesBrief), "show interface json")
	}
	return "", nil // the parser has already handled commands that change the mode
}

// running answers "show running-config", for the whole configuration or for its BGP block.
func (r runner) running(ctx context.Context, c zebos.Command) (string, error) {
	text, err := r.frr.Show(ctx, "show running-config")
	if err != nil {
		return "", err
	}
	running := zebos.ParseRunning(text)
	for _, u := range running.Unknown {
		fmt.Fprintf(r.stderr, "imish: FRR holds a line ZebOS has no form for: %q\n", u)
	}
	if c.Verb == zebos.ShowRunningBGP {
		return "!\n" + running.BGP(), nil
	}
	return running.String(), nil
}

// render runs FRR commands and converts their output to ZebOS's format with the function as, which receives one
// JSON document per command.
func (r runner) render(ctx context.Context, as func(docs ...[]byte) (string, error), commands ...string) (string, error) {
	var docs [][]byte
	for _, c := range commands {
		text, err := r.frr.Show(ctx, c)
		if err != nil {
			return "", err
		}
		docs = append(docs, []byte(text))
	}
	return as(docs...)
}

// one adapts a converter of a single document for render.
func one(f func([]byte) (string, error)) func(docs ...[]byte) (string, error) {
	return func(docs ...[]byte) (string, error) { return f(docs[0]) }
}

func spaced(s string) string {
	if s == "" {
		return ""
	}
	return s + " "
}
