package host

import (
	"errors"
	"fmt"
	"strings"
)

// Output is the parsed output of a script that prints section markers and an end marker:
//
//	@@drover-measure@@ ping 10.0.0.7
//	64 bytes from 10.0.0.7: icmp_seq=1 ttl=64 time=0.250 ms
//	@@drover-measure@@ end
//
// Each script has its own marker. It starts a line and is followed by the section's name and arguments.
// The section's body is all lines up to the next marker. After text that may lack a final newline, such
// as a file's content, the script must print one.
type Output struct {
	// Before is what was printed before the first section, by a shell's start-up files for
	// example.
	Before   string
	Sections []Section // in the order printed, without the end marker
	End      string    // the arguments of the end marker
}

// Section is a part of a script's output.
type Section struct {
	Name, Args string
	Body       string // whole lines; empty when there are none
}

// ErrTruncated means that the end marker is missing, so the output may be incomplete.
var ErrTruncated = errors.New("its output is truncated")

// Err returns an error with the exit code and the standard error, or nil if the exit code is 0.
func (r Result) Err() error {
	if r.Exit == 0 {
		return nil
	}
	return fmt.Errorf("exit code %d: %s", r.Exit, strings.TrimSpace(string(r.Stderr)))
}

// Output parses the output of a script whose marker is mark, such as "@@drover-measure@@ ". It fails if the exit
// code is not 0, the output is incomplete, or one of the named sections is missing.
func (r Result) Output(mark string, sections ...string) (Output, error) {
	if err := r.Err(); err != nil {
		return Output{}, err
	}
	return ParseOutput(mark, string(r.Stdout), sections...)
}

// Section parses a script's output and returns the named section.
func (r Result) Section(mark, name string) (Section, error) {
	out, err := r.Output(mark)
	if err != nil {
		return Section{}, err
	}
	return out.Section(name)
}

// ParseOutput parses the output of a successful script. mark must end in a space. It fails if the output is incomplete or one of
// the named sections is missing.
func ParseOutput(mark, text string, sections ...string) (Output, error) {
	out, err := split(mark, text)
	if err != nil {
		return Output{}, err
	}
	for _, name := range sections {
		if _, err := out.Section(name); err != nil {
			return Output{}, err
		}
	}
	return out, nil
}

// Section returns the first section with the name. A missing section is an error.
func (o Output) Section(name string) (Section, error) {
	for _, s := range o.Sections {
		if s.Name == name {
			return s, nil
		}
	}
	return Section{}, fmt.Errorf("its output lacks the section %q", name)
}

// split cuts text into sections at the lines that start with mark. It returns ErrTruncated if there is no end
// marker.
func split(mark, text string) (Output, error) {
	next := nextMark(mark, text)
	if next < 0 {
		return Output{}, ErrTruncated
	}
	out := Output{Before: text[:next], Sections: make([]Section, 0, 8)} // enough for most scripts
	for next >= 0 {
		line, rest, whole := strings.Cut(text[next+len(mark):], "\n")
		if !whole {
			break
		}
		name, args, _ := strings.Cut(line, " ")
		if name == "end" {
			out.End = args
			return out, nil
		}
		text = rest
		if next = nextMark(mark, text); next >= 0 {
			out.Sections = append(out.Sections, Section{name, args, text[:next]})
		}
	}
	return Output{}, ErrTruncated
}

// nextMark returns the offset of the first line that starts with mark, or -1.
func nextMark(mark, text string) int {
	if strings.HasPrefix(text, mark) {
		return 0
	}
	if i := strings.Index(text, "\n"+mark); i >= 0 {
		return i + 1
	}
	return -1
}
