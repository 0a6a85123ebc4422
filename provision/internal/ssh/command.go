package ssh

import (
	"crypto/rand"
	"encoding/hex"
	"strings"

	"github.com/droverctl/drover/provision/host"
)

// Wrapper scripts for remote commands. Once running as root, a start script prints a marker on stdout and stderr, which separates
// the command's output from that of the login shell and sudo. It also exports the marker, so that the command and its children
// can be found later. The first word of each script identifies it in process lists and to simulated hosts. The scripts need only
// a POSIX shell.
const (
	// startScript runs the command at once.
	startScript = `: drover-start; LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin DROVER=$0; export LC_ALL PATH DROVER; ` +
		`echo "$0"; echo "$0" >&2; exec "$@"`
	// startAfterPasswordScript first discards stdin up to the marker line. Otherwise a password that sudo prompted for but did not consume would
	// become part of the command's input.
	startAfterPasswordScript = `: drover-start-after; LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin DROVER=$0; export LC_ALL PATH DROVER; ` +
		`echo "$0"; echo "$0" >&2; line=; until [ "$line" = "$0" ]; do IFS= read -r line || exit 79; done; exec "$@"`
	// stopScript kills all processes with the marker in their environment. Closing the session would only end processes that use its
	// pipes, and sshd does not forward signals to root's processes.
	stopScript = `: drover-stop
all() { grep -alsF "DROVER=$1" /proc/[0-9]*/environ | while IFS=/ read -r _ _ pid _; do echo "$pid"; done; }
kill -TERM $(all "$1") 2>/dev/null
for i in 1 2 3 4 5 6 7 8 9 10; do [ "$(all "$1")" ] || exit 0; sleep 0.1; done
kill -KILL $(all "$1") 2>/dev/null
exit 0`
)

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
	words = append(words, "sh", "-c", script, v.marker)
	words = append(words, argv...)
	for i, w := range words {
		words[i] = host.Quote(w)
	}
	v.line = strings.Join(words, " ")
	return v
}
