package imish

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/droverctl/drover/cmd/drover-lab/internal/bigip/zebos"
)

// This file is the entry point of the emulated imish. On a BIG-IP, imish is the shell of the routing suite ZebOS.
// On a lab router, this emulation accepts the same commands and runs them on FRRouting (FRR).

// Shell is one invocation of imish.
type Shell struct {
	FRR      FRR
	Hostname string // shown in the prompt
	Stdin    io.Reader
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // interactive use: show prompts, apply line by line
}

// Main is the entry point of the router's /usr/bin/imish. It returns the exit status: 0 on success, 1 if a
// command was rejected or failed, 64 for a usage error.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	host, err := os.Hostname()
	if err != nil {
		host = "localhost"
	}
	s := Shell{FRR: Vtysh{}, Hostname: host, Stdin: stdin, Stdout: stdout, Stderr: stderr, Terminal: isTerminal(stdin)}
	return s.Run(ctx, args)
}

func isTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	return err == nil
}

// errRefused means that a line was rejected and the reason has been printed.
var errRefused = errors.New("refused")

// Run runs imish with the given arguments, which exclude the program name.
func (s Shell) Run(ctx context.Context, args []string) int {
	flags := flag.NewFlagSet("imish", flag.ContinueOnError)
	flags.SetOutput(s.Stderr)
	domain := flags.String("r", "0", "route domain; a lab router has only 0")
	file := flags.String("f", "", "apply the configuration lines of `FILE`")
	var commands []string
	flags.Func("e", "run `CMD`; may be given more than once", func(c string) error {
		commands = append(commands, c)
		return nil
	})
	if err := flags.Parse(args); err != nil {
		return 64
	}
	if flags.NArg() > 0 {
		fmt.Fprintf(s.Stderr, "imish: unexpected argument %q\n", flags.Arg(0))
		return 64
	}
	// A route domain is a BIG-IP's separate routing instance, like a VRF.
	if *domain != "0" {
		fmt.Fprintf(s.Stdout, "Dynamic routing is not enabled for route domain %s.\n", *domain)
		return 1
	}
	err := s.run(ctx, *file, commands)
	if err != nil && !errors.Is(err, errRefused) {
		fmt.Fprintf(s.Stderr, "imish: %v\n", err)
	}
	if err != nil {
		return 1
	}
	return 0
}

// run executes the file of -f in configuration mode, and then the commands of -e in privileged (enabled) mode. With
// neither, it reads standard input and starts unprivileged.
func (s Shell) run(ctx context.Context, file string, commands []string) error {
	if file == "" && len(commands) == 0 {
		if s.Terminal {
			return s.interact(ctx)
		}
		lines, err := readLines(s.Stdin)
		if err != nil {
			return fmt.Errorf("reading commands: %w", err)
		}
		return s.batch(ctx, &reader{frr: s.FRR}, lines)
	}
	if file != "" {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		lines, err := readLines(f)
		if err := errors.Join(err, f.Close()); err != nil {
			return fmt.Errorf("reading %s: %w", file, err)
		}
		if err := s.batch(ctx, &reader{frr: s.FRR, mode: configuring}, lines); err != nil {
			return err
		}
	}
	return s.batch(ctx, &reader{frr: s.FRR, mode: enabled}, commands)
}

// batch parses all lines first, and executes none if any is invalid. A line that only FRR rejects does not stop the
// others.
func (s Shell) batch(ctx context.Context, r *reader, lines []string) error {
	steps, err := r.plan(ctx, lines)
	if err != nil {
		return s.complain(err)
	}
	failed := false
	for _, st := range steps {
		ok, err := s.runner().step(ctx, st)
		if err != nil {
			return err
		}
		failed = failed || !ok
	}
	if failed {
		return errRefused
	}
	return nil
}

func (s Shell) runner() runner { return runner{frr: s.FRR, stdout: s.Stdout, stderr: s.Stderr} }

// complain prints the syntax errors in err in ZebOS's format, and again with details on stderr, and returns
// errRefused. Any other error is returned as it is.
func (s Shell) complain(err error) error {
	errs := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		errs = joined.Unwrap()
	}
	for _, e := range errs {
		var bad *zebos.LineError
		if !errors.As(e, &bad) {
			return err
		}
		io.WriteString(s.Stdout, bad.Screen(0))
		fmt.Fprintf(s.Stderr, "imish: %v\n", bad)
	}
	return errRefused
}

// interact runs the interactive shell. Each line takes effect at once; errors do not end the
// session.
func (s Shell) interact(ctx context.Context) error {
	r := &reader{frr: s.FRR}
	in := bufio.NewScanner(s.Stdin)
	in.Buffer(nil, maxLine)
	for n := 1; !r.left; n++ { // until an exit command ends the session
		prompt := s.prompt(r)
		io.WriteString(s.Stdout, prompt)
		if !in.Scan() {
			fmt.Fprintln(s.Stdout)
			return in.Err()
		}
		st, err := r.read(ctx, n, in.Text())
		var bad *zebos.LineError
		switch {
		case errors.As(err, &bad):
			io.WriteString(s.Stdout, bad.Screen(len(prompt)))
			continue
		case err == nil:
			_, err = s.runner().step(ctx, st)
		}
		if err != nil {
			fmt.Fprintf(s.Stdout, "%% %v\n", err)
		}
	}
	return nil
}

// prompt returns the host name, the route domain and the mode, as in "f5-a[0](config)#".
func (s Shell) prompt(r *reader) string {
	p := s.Hostname + "[0]"
	switch {
	case r.mode == view:
		return p + ">"
	case r.mode == configuring && r.parser != nil:
		return p + r.parser.Context().Prompt() + "#"
	case r.mode == configuring:
		return p + zebos.Global.Prompt() + "#"
	}
	return p + "#"
}

// maxLine is the maximum length of an input line, in bytes.
const maxLine = 1 << 20

func readLines(r io.Reader) ([]string, error) {
	in := bufio.NewScanner(r)
	in.Buffer(nil, maxLine)
	var lines []string
	for in.Scan() {
		lines = append(lines, in.Text())
	}
	return slices.Clip(lines), in.Err()
}
