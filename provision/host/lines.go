package host

import "strings"

// Pairs parses lines of the form KEY=VALUE, as `systemctl show` prints them and as drover writes its records on a
// host. White space around a line is dropped, and other lines are ignored. A key that repeats has its last value.
func Pairs(text string) map[string]string {
	pairs := map[string]string{}
	for line := range strings.Lines(text) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			pairs[key] = value
		}
	}
	return pairs
}

// EachLine calls parse with each line that is not blank, without its newline. It stops at the first error.
func EachLine(text string, parse func(line string) error) error {
	for line := range strings.Lines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		if err := parse(strings.TrimSuffix(line, "\n")); err != nil {
			return err
		}
	}
	return nil
}
