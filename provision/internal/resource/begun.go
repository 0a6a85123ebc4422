package resource

import (
	"fmt"
	"strings"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/plan"
)

// begunPrefix begins the file in StartedDir of a unit that was started, but has not passed its checks
// yet. The InvocationID of the start and the digest of the inputs follow.
//
// A unit may become ready only after a run has given up waiting for it. By this file, the next run
// knows that it need not restart the unit once more. If systemd has restarted the unit since, the
// InvocationID is another one.
const begunPrefix = "begun "

// startKept is the output of a start script that did not restart the unit, because an earlier run has
// started it with the wanted inputs.
const startKept = "kept"

// notesBegun reports whether the start script notes what it begins. Without checks after the start, the
// script records the start itself. A reload keeps the InvocationID, and a smoke test only runs after a
// start.
func (u Unit) notesBegun(c plan.Change) bool {
	return u.checkedLater(c.Action) && u.Verb == "" && u.SmokeTest == "" && c.Before["inputs"] != u.Item().Want["inputs"]
}

// mayBeBegun reports whether an earlier run may have started the unit with its wanted inputs. A changed
// input may have the same digest: a renewed certificate has.
func (u Unit) mayBeBegun(w Env, c plan.Change) bool {
	_, _, outdated := strings.Cut(c.Before["active"], ",") // such as "active, but its unit file has changed since"
	return u.notesBegun(c) && c.Action == plan.Update && !outdated && !w.InputsChanged
}

// noteBegun returns what the start script does before and after the start to note what it begins. With
// keep, it ends before the start if the unit is active and was begun with the wanted inputs.
//
// systemctl waits until the unit has started. If the script is terminated during that wait, the trap
// writes the note, because systemd continues the start. Until the InvocationID has changed, the earlier
// process may still run, and nothing is noted.
func (u Unit) noteBegun(c plan.Change, keep bool) (before, after string) {
	if !u.notesBegun(c) {
		return "", ""
	}
	name, file, inputs := host.Quote(u.Name), host.Quote(u.startedFile()), u.Item().Want["inputs"]
	before = fmt.Sprintf("was=$(systemctl show --property=InvocationID %s)\n", name)
	if keep {
		before += fmt.Sprintf(`if [ "$(cat %s 2>/dev/null)" = "%s$was %s" ] && [ "$(systemctl is-active %s)" = active ]; then
  echo %s
  return
fi
`, file, begunPrefix, inputs, name, startKept)
	}
	before += fmt.Sprintf(`note_begun() {
  now=$(systemctl show --property=InvocationID %s)
  if [ "$now" != "$was" ]; then
    umask 022
    mkdir -p %s
    echo "%s$now %s" >%s
  fi
}
trap note_begun EXIT
trap 'exit 143' TERM
`, name, StartedDir, begunPrefix, inputs, file)
	return before, "note_begun\ntrap - EXIT TERM\n"
}
