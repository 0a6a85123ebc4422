package controller

import (
	"os"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/uuid"
)

// identity is the name by which a process holds the Lease.
type identity struct {
	// place names the master, its running kernel and the port of the metrics. Only one process at a time can listen
	// there, so any other that has named this place has ended.
	place string
	began time.Time
}

// crashLoop is how soon after the start of a leader its successor on the same master counts as part of a crash loop.
const crashLoop = time.Minute

// newIdentity returns the identity of a process that listens at address, which is "" if it does not listen.
func newIdentity(host, address string, began time.Time) identity {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || address == "" {
		return identity{host + "_" + string(uuid.NewUUID()), began}
	}
	return identity{host + "_" + strings.TrimSpace(string(boot)) + "_" + address, began}
}

func (i identity) String() string { return i.place + "_" + strconv.FormatInt(i.began.Unix(), 10) }

// succeeds reports whether this process may take the Lease from holder without waiting for it to expire: if that
// was an earlier process in its place. In a crash loop it waits, so that another master gets the Lease.
func (i identity) succeeds(holder string) bool {
	text, here := strings.CutPrefix(holder, i.place+"_")
	began, err := strconv.ParseInt(text, 10, 64)
	return here && err == nil && i.began.Sub(time.Unix(began, 0)) >= crashLoop
}
