package trial

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/pki"
)

// Runner runs commands on the master that has the programs.
type Runner interface {
	Run(ctx context.Context, c host.Cmd) (host.Result, error)
}

// question is one start of a program. Its answer is the parts of the output that match a pattern.
type question struct {
	argv    []string
	pattern string // an extended regular expression, for grep

	matches []string
	last    string // the last line of the output, if nothing matches
}

const marker = "@@drover-trial@@ "

// script defines the function ask, which runs a program as the unprivileged user 65534 in an empty network namespace. So
// a program that does not end as expected reaches neither etcd nor the files of the one in service.
const script = `# drover trial
set -u
umask 077
PATH=$PATH:/usr/sbin:/sbin
dir=$(mktemp -d /tmp/drover-trial.XXXXXX) || exit # root's TMPDIR may be closed to others
trap 'rm -rf "$dir"' EXIT
trap 'exit 74' HUP INT TERM PIPE
cd "$dir" || exit
put() { cat >"$1" && chown 65534 "$1"; }
mkdir certs && chown 65534 certs && chmod 0711 . || exit
ask() {
  pattern=$1
  shift
  said=$(unshare --net setpriv --reuid=65534 --regid=65534 --clear-groups --no-new-privs timeout -k 5 $((60 * ${DROVER_FACTOR:-1})) env -i "$@" </dev/null 2>&1)
  echo "` + marker + `matches"
  printf '%s\n' "$said" | grep -oE -e "$pattern" && return
  echo "` + marker + `last"
  printf '%s\n' "$said" | tail -n 1 | cut -c 1-300
}
`

// ask puts the questions, and fills in their answers. files are written for the programs to read; each ends with a newline.
func ask(ctx context.Context, master Runner, files map[string]string, questions []*question) error {
	if len(questions) == 0 {
		return nil
	}
	var b strings.Builder
	b.WriteString(script)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&b, "put %s <<'END' || exit\n%sEND\n", name, files[name])
	}
	for _, q := range questions {
		b.WriteString("ask " + host.Quote(q.pattern))
		for _, arg := range q.argv {
			b.WriteString(" " + host.Quote(arg))
		}
		b.WriteString("\n")
	}
	b.WriteString("echo '" + marker + "end'\n")
	res, err := master.Run(ctx, host.Script{Text: host.Code(b.String()), Limit: 10 * time.Minute}.Cmd())
	if err != nil {
		return err
	}
	out, err := res.Output(marker)
	if err != nil {
		return err
	}
	n := -1
	for _, s := range out.Sections {
		if s.Name == "matches" {
			n++
		}
		switch body := strings.TrimSpace(s.Body); {
		case n < 0 || n >= len(questions) || body == "":
		case s.Name == "matches":
			questions[n].matches = strings.Split(body, "\n")
		default:
			questions[n].last = body
		}
	}
	if n+1 != len(questions) {
		return fmt.Errorf("%d answers came to %d questions", n+1, len(questions))
	}
	return nil
}

// throwawayKey returns a private key in PEM that protects nothing. An API server checks its other flags only if it has one.
func throwawayKey() (string, error) {
	key, err := pki.NewKey()
	if err != nil {
		return "", err
	}
	text, err := key.PEM()
	return string(text), err
}
