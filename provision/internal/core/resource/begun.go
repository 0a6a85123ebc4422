package resource

import (
	"strings"

	"github.com/droverctl/drover/provision/plan"
)

// begunPrefix marks a systemd unit as "begun": started, but not yet verified by its health checks. The unit's
// file in StartedDir then holds this prefix, systemd's InvocationID, and the digest of the unit's inputs (the
// files and binaries that it reads).
//
// A unit may become ready only after a drover run has given up waiting for it. The marker lets the next run
// skip another restart. It no longer matches if systemd has restarted the unit since, because that changes the
// InvocationID.
const begunPrefix = "begun "

// startKept is the output of a start script that did not restart the unit, because an earlier run has
// started it with the wanted inputs.
const startKept = "kept"

// notesBegun reports whether the start script writes the begun marker. A unit without later checks needs none,
// because the script records its start as complete. The marker is unusable for a reload (Verb is set), which keeps
// the InvocationID, and for a unit with a smoke test, which only runs after an actual start. It is only written if
// the digest of the inputs has changed.
func (u Unit) notesBegun(c plan.Change) bool {
	return u.checkedLater(c.Action) && u.Verb == "" && u.SmokeTest == "" && c.Before["inputs"] != u.Item().Want["inputs"]
}

// mayBeBegun reports whether an earlier run may have started the unit with its wanted inputs. It is false if
// this run changed an input, because some changes, such as a certificate renewal, do not alter the digest.
func (u Unit) mayBeBegun(w Env, c plan.Change) bool {
	_, _, outdated := strings.Cut(c.Before["active"], ",") // such as "active, but its unit file has changed since"
	return u.notesBegun(c) && c.Action == plan.Update && !outdated && !w.InputsChanged
}
