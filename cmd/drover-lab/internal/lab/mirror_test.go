package lab

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/droverctl/drover/cmd/drover-lab/internal/mirror/components"
	"github.com/droverctl/drover/cmd/drover-lab/internal/state"
)

func TestFormerVersionsStayOnTheMirror(t *testing.T) {
	there := t.TempDir()
	dir := state.Root(there).Lab("lab")
	older, newer := components.Artifact{Path: "v1", File: there}, components.Artifact{Path: "v2", File: there}
	text, err := json.Marshal(offer{Set: components.Set{Artifacts: []components.Artifact{older, newer, {Path: "v0", File: there + "/gone"}}}})
	if err := errors.Join(err, os.MkdirAll(dir.Path("mirror"), 0o755), os.WriteFile(offerFile(dir), text, 0o644)); err != nil {
		t.Fatal(err)
	}
	if got := withFormer(dir, components.Set{Artifacts: []components.Artifact{newer}}); !slices.Equal(got.Artifacts, []components.Artifact{newer, older}) {
		t.Errorf("%+v", got)
	}
}
