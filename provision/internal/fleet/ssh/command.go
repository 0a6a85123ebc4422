package ssh

import (
	"crypto/rand"
	_ "embed"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Wrapper scripts for remote commands. Once running as root, a start script prints a marker on stdout and stderr, which separates
// the command's output from that of the login shell and sudo. It also exports the marker, so that the command and its children
// can be found later. The first word of each script identifies it in process lists and to simulated hosts. The scripts need only
// a POSIX shell. Start scripts pass through the login shell as they are, so they are single lines, and no files: see loginWord
// for what they must not contain.
const (
	// startScript runs the command at once.
	startScript = `: drover-start; ` + prepare + `exec "$@"`
	// startAfterPasswordScript first discards stdin up to the marker line. Otherwise a password that sudo prompted for but did not consume would
	// become part of the command's input.
	startAfterPasswordScript = `: drover-start-after; ` + prepare + `line=; until [ "$line" = "$0" ]; do IFS= read -r line || exit 79; done; exec "$@"`
	// prepare undoes escape for each argument, and prints the marker. The dot keeps newlines at the end of an argument.
	prepare = `LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin DROVER=$0; export LC_ALL PATH DROVER; ` +
		`for word do case $word in *"\0"* | *"\n"*) word=$(printf %b. "$word") || exit; word=${word%.};; esac; shift; set -- "$@" "$word"; done; ` +
		`echo "$0"; echo "$0" >&2; `
)

// stopScript kills all processes with the marker in their environment. Closing the session would only end processes that use its
// pipes, and sshd does not forward signals to root's processes.
//
//go:embed stop.sh
var stopScript host.Code

// invocation is a command wrapped for sending over SSH.
type invocation struct {
	line   string // the command line for the login shell
	marker string // a random word that the start script prints and exports
	prompt string // sudo's password prompt
}

// invoke builds the command line that runs argv through a start script, under sudo if the host needs it.
func (c *Conn) invoke(argv []string) invocation {
	nonce := make([]byte, 8)
	rand.Read(nonce)
	v := invocation{marker: "drover-" + hex.EncodeToString(nonce)}
	script := startScript
	var words []string
	if c.hop.Become == BecomeSudo {
		if c.password == "" {
			words = append(words, "sudo", "-n", "--")
		} else {
			v.prompt = v.marker + "-password:"
			script = startAfterPasswordScript
			words = append(words, "sudo", "-S", "-p", v.prompt, "--")
		}
	}
	if f := c.opts.Factor; f > 1 {
		script = strings.Replace(script, prepare, fmt.Sprintf("export DROVER_FACTOR=%d; %s", f, prepare), 1)
	}
	words = append(words, "sh", "-c", script, v.marker)
	for _, w := range argv {
		words = append(words, escape(w))
	}
	for i, w := range words {
		words[i] = loginWord(w)
	}
	v.line = strings.Join(words, " ")
	return v
}

// loginWord quotes a word so that bash, dash, zsh, fish and tcsh all read it alike. sshd gives every command to the
// user's login shell, and these differ even between single quotes. So the word must have no newline and no ! (tcsh), no
// two backslashes in a row and none at its end (fish), and no single quote.
func loginWord(w string) string {
	if strings.ContainsAny(w, "=%") { // zsh expands =ls, and fish %self
		return "'" + w + "'"
	}
	return host.Quote(w)
}

// escape makes any argument fit for loginWord, in the notation of `printf %b`. The result is ASCII, so the locale of
// the login shell does not matter. The rest stays readable in the log of sudo.
func escape(arg string) string {
	var b strings.Builder
	b.Grow(len(arg))
	for _, c := range []byte(arg) {
		switch {
		case c == '\n':
			b.WriteString(`\n`)
		case c == '\\' || c == '\'' || c == '!' || c > '~':
			fmt.Fprintf(&b, `\0%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
