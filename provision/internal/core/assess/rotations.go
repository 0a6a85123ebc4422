package assess

import (
	"fmt"
	"time"

	"github.com/droverctl/drover/provision/internal/pki/trust"
)

// warnOfRotations names the rotations that have not ended. Only an operator goes on with one.
func warnOfRotations(a *Result) {
	if a.State.Access == nil {
		return
	}
	for _, kind := range trust.Kinds() {
		if at := a.State.Access.Bundle.Rotations().Of(kind); at.UnderWay() {
			text := RotationWarning(kind, at)
			a.Warnings, a.Waiting = append(a.Warnings, text), append(a.Waiting, text)
		}
	}
}

// RotationWarning returns the warning of a rotation that is under way.
func RotationWarning(kind trust.Kind, at trust.Progress) string {
	return fmt.Sprintf("the rotation of %s is in the stage %q since %s: `drover certs rotate %s` goes on",
		kind.Noun(), at.Stage, at.Since.Format(time.DateOnly), kind)
}
