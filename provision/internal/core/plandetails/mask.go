package plandetails

import (
	"regexp"
	"slices"
	"strings"
)

const mask = "***"

var (
	// word matches what is shown or masked as a whole.
	word = regexp.MustCompile(`[^\s"'=,\[\]{}]+`)
	// setting splits "--name=value", "name: value" and "name = value" into the part before the value, the
	// name, and the value. The padding of base64 does not make a setting.
	setting = regexp.MustCompile(`^(\s*(?:- )?["']?((?:--)?[A-Za-z][\w.-]{0,63})(?:: +|:$| *= *))((?:.*\w.*)?)$`)
	// sensitive matches text that suggests that a secret follows.
	sensitive = regexp.MustCompile(`(?i)pass|pwd|secret|token|credential|bearer|basic |cookie|headers?\b|key\b|\bauth\b|\bpin\b`)
	// reference matches settings that have a sensitive name but no secret: paths, switches and durations.
	reference = regexp.MustCompile(`(?i)^\s*[\w.-]+((file|dir|path)(=|: )/[\w./-]+|(=|: )(true|false|(\d{1,4}[hms])+))$`)
	// harmless matches words that are no credentials: booleans, small quantities, versions, IP addresses.
	harmless = regexp.MustCompile(`^([#-]|true|false|-?\d{1,5}(%|[KMGT]i?|ms)?|(\d{1,4}[hms])+|v?\d{1,3}(\.\d{1,3}){1,3}([:/]\d{1,5})?)$`)
	// simpleValue matches a single name, path or list of them.
	simpleValue = regexp.MustCompile(`^["']?[\w./,-]+["']?$`)
	// urlSecret matches the user information and the query of a URL.
	urlSecret = regexp.MustCompile(`(://)\S*(@)|(\?)[^\s"']+`)
	number    = regexp.MustCompile(`\d{1,4}`)
)

// masker hides possible secrets in the lines of a diff. A file that was edited on the host may contain
// any secret under any name, so a word is masked unless there is a reason to consider it public.
type masker struct {
	words    map[string]bool // the words of the wanted file, normalized by shape
	settings map[string]bool // names that have a simple value in the wanted file
	secrets  []string        // the inventory's secret values, which are always masked
}

// newMasker learns the public words from wanted, the lines that drover rendered. Lines that suggest a secret are
// left out.
func newMasker(wanted, secrets []string) masker {
	m := masker{words: map[string]bool{}, settings: map[string]bool{}, secrets: secrets}
	for i := range wanted {
		if isSensitive(wanted, i) {
			continue
		}
		line := m.withoutKnownSecrets(wanted[i])
		for _, w := range word.FindAllString(line, -1) {
			m.words[shape(w)] = true
		}
		if _, name, value := splitSetting(line); name != "" && simpleValue.MatchString(value) {
			m.settings[name] = true
		}
	}
	return m
}

// shape makes names equal that differ only in their numbers, such as kube-master-2 and kube-master-3.
func shape(w string) string {
	if number.ReplaceAllString(w, "") == "" {
		return w
	}
	return number.ReplaceAllString(w, "0")
}

// line returns line i of the current or the wanted file, masked.
func (m masker) line(lines []string, i int) string {
	head, name, value := splitSetting(m.withoutKnownSecrets(lines[i]))
	switch {
	case value == "":
		return head
	case strings.HasSuffix(head, "=") && slices.ContainsFunc(parents(lines, i), func(n int) bool { return isSensitive(lines, n) }):
		return head[:len(head)-len(strings.TrimLeft(head, " \t"))] + mask // what precedes "=" may be part of the secret
	case isSensitive(lines, i):
		return head + mask
	case m.settings[name] && simpleValue.MatchString(value): // the previous value of a public setting
		return head + value
	}
	return head + word.ReplaceAllStringFunc(value, func(w string) string {
		if m.words[shape(w)] || harmless.MatchString(w) {
			return w
		}
		return mask
	})
}

// withoutKnownSecrets masks the inventory's secrets, and the user information and queries of URLs.
func (m masker) withoutKnownSecrets(line string) string {
	for _, s := range m.secrets {
		line = strings.ReplaceAll(line, s, mask)
	}
	return urlSecret.ReplaceAllString(line, "${1}${3}"+mask+"${2}")
}

// isSensitive reports whether line i, or a line that it is nested in, suggests a secret value.
func isSensitive(lines []string, i int) bool {
	return slices.ContainsFunc(append(parents(lines, i), i), func(n int) bool {
		return sensitive.MatchString(lines[n]) && !reference.MatchString(lines[n])
	})
}

// isData reports whether what looks like a name before "=" is the beginning of a value, such as base64 with its
// padding, or an element of a list.
func isData(head, value string) bool {
	name, equals := strings.CutSuffix(strings.TrimSpace(head), "=")
	if !equals || strings.HasPrefix(strings.TrimLeft(strings.TrimPrefix(name, "- "), `"'`), "--") { // a flag
		return false
	}
	padded := strings.HasPrefix(value, "=") || strings.HasPrefix(value, "#")
	return padded || strings.HasPrefix(name, "- ") || strings.ContainsAny(name, `"'`)
}

// splitSetting splits a line before its value. A line that is no setting is all value, after its indentation.
func splitSetting(line string) (head, name, value string) {
	if m := setting.FindStringSubmatch(line); m != nil && (m[3] != "" || strings.HasSuffix(line, ":")) && !isData(m[1], m[3]) {
		return m[1], m[2], m[3]
	}
	value = strings.TrimLeft(line, " \t")
	return line[:len(line)-len(value)], "", value
}
