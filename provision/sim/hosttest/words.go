package hosttest

import (
	"fmt"
	"strconv"
	"strings"
)

// words splits a command line as a shell would. It rejects unquoted metacharacters, which indicate
// a quoting bug, and what tcsh or fish would read in another way than sh.
func words(line string) ([]string, error) {
	if strings.ContainsAny(line, "\n!") || strings.Contains(line, `\\`) || strings.Contains(line, `\'`) {
		return nil, fmt.Errorf("hosttest: login shells do not agree on %q", line)
	}
	var all []string
	var word strings.Builder
	inWord := false
	for i := 0; i < len(line); i++ {
		switch b := line[i]; {
		case b == '\'':
			end := strings.IndexByte(line[i+1:], '\'')
			if end < 0 {
				return nil, fmt.Errorf("hosttest: a quote is not closed in %q", line)
			}
			word.WriteString(line[i+1 : i+1+end])
			i, inWord = i+1+end, true
		case b == ' ':
			if inWord {
				all = append(all, word.String())
				word.Reset()
				inWord = false
			}
		case strings.IndexByte("\"\n\t$`;|&<>()*?[]#~!{}\\", b) >= 0:
			return nil, fmt.Errorf("hosttest: unquoted %q in %q", b, line)
		default:
			word.WriteByte(b)
			inWord = true
		}
	}
	if inWord {
		all = append(all, word.String())
	}
	return all, nil
}

// unescape reads \n and \0ooo, as `printf %b` does in the wrapper around a command.
func unescape(word string) string {
	parts := strings.Split(word, `\`)
	for i, p := range parts[1:] {
		if rest, ok := strings.CutPrefix(p, "n"); ok {
			parts[i+1] = "\n" + rest
		} else if c, err := strconv.ParseUint(p[:min(4, len(p))], 8, 8); err == nil && len(p) >= 4 {
			parts[i+1] = string([]byte{byte(c)}) + p[4:]
		} else {
			parts[i+1] = `\` + p
		}
	}
	return strings.Join(parts, "")
}
