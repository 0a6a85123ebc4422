package hostservices

import (
	"cmp"
	_ "embed"
	"regexp"
	"strings"
	"time"

	"github.com/droverctl/drover/manifests"
	"github.com/droverctl/drover/provision/host"
)

//go:embed services.sh
var script host.Code

// Script defines the shell functions behind_stub and host_services. The latter prints the lines that Found.Add reads.
// They only read. All paths begin with $root.
func Script() host.Code { return script }

// Found is what the script found on a host.
type Found struct {
	// ResolvConf is the file with the name servers behind a local stub, or "" if there is no stub that drover knows.
	ResolvConf string
	Network    manifests.NetworkServices
	// ShutdownDelay is the longest InhibitDelayMaxSec in the files of others, or 0. drover must not shorten it.
	ShutdownDelay time.Duration
}

// Add records a line of the script's output. It ignores other lines, and keeps no reference to the line.
func (f *Found) Add(line string) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(line), "service ")
	switch kind, value, _ := strings.Cut(rest, " "); {
	case !ok:
	case kind == "resolv":
		f.ResolvConf = strings.Clone(value)
	case kind == "NetworkManager":
		f.Network.NetworkManager = true
	case kind == "networkd":
		f.Network.Networkd = true
	case kind == "delay":
		f.ShutdownDelay = max(f.ShutdownDelay, timeSpan(value))
	}
}

// timeSpan reads a span of systemd.time(7), such as "30" or "1min 30s". Units above hours, and "infinity", give a day.
func timeSpan(text string) (sum time.Duration) {
	for _, m := range regexp.MustCompile(`([\d.]+|infinity) *(ms|us|[a-z]?)`).FindAllStringSubmatch(text, -1) {
		part, err := time.ParseDuration(m[1] + cmp.Or(m[2], "s"))
		if err != nil {
			return 24 * time.Hour
		}
		sum += part
	}
	return sum
}
