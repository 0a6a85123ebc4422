package lab

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// inotifyFile is the sysctl that limits inotify instances per user. Root in every lab machine is the host's
// root, so all machines share the default limit of 128. An idle systemd uses seven instances, and a kubelet with
// containerd about twenty more. Once the limit is reached, machines boot degraded or not at all.
const inotifyFile = "/proc/sys/fs/inotify/max_user_instances"

// inotifyInstances is the raised limit. It is enough for more machines than fit into memory, and unused
// instances cost nothing.
const inotifyInstances = 8192

// raiseLimits raises the inotify limit until the next boot. file is inotifyFile, except in tests.
func (l Labs) raiseLimits(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("this machine's limits: %w", err)
	}
	have, err := strconv.Atoi(strings.TrimSpace(string(content)))
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if have >= inotifyInstances {
		return nil
	}
	if err := os.WriteFile(file, []byte(strconv.Itoa(inotifyInstances)), 0); err != nil {
		return fmt.Errorf("this machine's limits: %w: run `sysctl fs.inotify.max_user_instances=%d`", err, inotifyInstances)
	}
	l.say("raised this machine's fs.inotify.max_user_instances from %d to %d", have, inotifyInstances)
	return nil
}
