package host

import (
	"context"
	_ "embed"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// This file has what all scripts share: it gives shell code its values, runs it on a host, and names the host and the
// purpose in errors. output.go reads what a script prints.

// Code is code for a POSIX shell. It is the constant text of an embedded .sh file, a Header with values for it, or
// several of these in a row. No other string is ever converted to Code, so no value can be taken for a command.
type Code string

// Script is code that a shell reads from its standard input.
type Script struct {
	Text  Code
	Limit time.Duration // as Cmd.Limit
}

// Cmd returns a command that runs the script. The command can be run once.
func (s Script) Cmd() Cmd {
	return Cmd{Argv: []string{"sh", "-s"}, Stdin: strings.NewReader(string(s.Text)), Limit: s.Limit}
}

// Header returns the start of a script: the comment "# drover NAME", which identifies it, a locale and PATH that do
// not depend on the user, variables as pairs of name and value, and an empty line. Simulated hosts read nothing else
// of a script.
func Header(name string, variables ...[2]string) Code {
	var b strings.Builder
	b.WriteString("# drover " + name + "\nexport LC_ALL=C\nPATH=$PATH:/usr/sbin:/sbin\n")
	for _, v := range variables {
		b.WriteString(v[0] + "=" + Quote(v[1]) + "\n")
	}
	return Code(b.String() + "\n")
}

// Flag returns the value of a variable that is only tested: "yes", or "" for false.
func Flag(set bool) string {
	if set {
		return "yes"
	}
	return ""
}

// Whole wraps a script in a function, so that it only runs if the shell has received all of it. A truncated script
// would otherwise run up to the cut.
func Whole(script Code) Code { return "drover() {\n" + script + "\n}\ndrover\n" }

// Then returns a line that ends a shell script by running another script in its place. Both scripts then take a
// single SSH command.
func Then(script Code) Code { return Code("exec sh -c " + Quote(string(script)) + "\n") }

// Shell returns a command that runs code with arguments in place of a Header, which leaves the standard input free
// for data. name begins with "drover-", and identifies it in process lists and to simulated hosts.
func Shell(name string, code Code, args ...string) Cmd {
	return Cmd{Argv: append([]string{"sh", "-c", ": " + name + "\n" + string(code), name}, args...)}
}

// nestedMarker starts the sections that nested.sh prints.
const nestedMarker = "@@drover-nested@@ "

//go:embed nested.sh
var nestedScript Code

// RunNested defines the shell function run_nested. It runs the script in the variable "nested" as a part of another
// script, which saves a round trip. That is done in a subshell, so its failure does not end the other script.
// ParseNested reads what the function prints. The scripts must have different markers.
func RunNested() Code { return nestedScript }

// ParseNested returns the result of a nested script. It fails if text is incomplete.
func ParseNested(text string) (Result, error) {
	out, err := ParseOutput(nestedMarker, text)
	if err != nil {
		return Result{}, err
	}
	stdout, err := out.Section("stdout")
	if err != nil {
		return Result{}, err
	}
	stderr, err := out.Section("stderr")
	if err != nil {
		return Result{}, err
	}
	exit, err := strconv.Atoi(stderr.Args)
	if err != nil {
		return Result{}, fmt.Errorf("exit code of a nested script: %w", err)
	}
	body := func(s Section) []byte { return []byte(strings.TrimSuffix(s.Body, "\n")) }
	return Result{Stdout: body(stdout), Stderr: body(stderr), Exit: exit}, nil
}

// Query runs a read-only command on a host and parses its result, as Parse does. If the command could not be run to
// its end, the transport's error is returned unchanged.
func Query[T any](ctx context.Context, h Reader, what string, c Cmd, parse func(Result) (T, error)) (T, error) {
	res, err := h.Probe(ctx, c)
	if err != nil {
		var none T
		return none, err
	}
	return Parse(h.Name(), what, res, parse)
}

// QuerySection is Query for a command of whose Output only one section is needed.
func QuerySection(ctx context.Context, h Reader, what string, c Cmd, mark, name string) (Section, error) {
	return Query(ctx, h, what, c, func(r Result) (Section, error) { return r.Section(mark, name) })
}

// Parse parses the result of a command on the named host. parse must check the exit code, as Result.Output does. If
// it fails, Parse returns the zero value and the error "HOST: WHAT: CAUSE"; what is the purpose of the command.
func Parse[T any](name, what string, res Result, parse func(Result) (T, error)) (T, error) {
	v, err := parse(res)
	if err != nil {
		var none T
		return none, fmt.Errorf("%s: %s: %w", name, what, err)
	}
	return v, nil
}
