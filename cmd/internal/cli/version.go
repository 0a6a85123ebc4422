package cli

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/droverctl/drover/cmd/internal/view"
	"github.com/droverctl/drover/inventory"
)

func versionCommand(a *app) *cobra.Command {
	var format view.Format
	c := &cobra.Command{
		Use:   "version",
		Short: "Print drover's version, and the default and supported versions",
		Args:  args(cobra.NoArgs),
		RunE: func(*cobra.Command, []string) error {
			return a.view.Version(ownBuild(), format)
		},
	}
	outputFlag(c, &format)
	return c
}

// The linker sets these in a release: see .ci/release.
var releaseVersion, releaseCommit, releaseDate string

// unknown stands for missing build information. The go command records no commit for a tree without
// a .git directory, such as an unpacked archive or a linked worktree.
const unknown = "unknown"

// ownBuild returns the version and build information of this binary.
func ownBuild() view.Version {
	info, _ := debug.ReadBuildInfo()
	v := builtFrom(info)
	if releaseVersion != "" {
		v.Version, v.Commit, v.Date = releaseVersion, releaseCommit, releaseDate
	}
	return v
}

// builtFrom converts the go command's build information; info may be nil.
func builtFrom(info *debug.BuildInfo) view.Version {
	v := view.Version{
		Version: unknown, Commit: unknown, Date: unknown,
		Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Components: inventory.DefaultVersions(),
		Supported: inventory.SupportedVersions(),
	}
	if info == nil {
		return v
	}
	if info.Main.Version != "" && info.Main.Version != "(devel)" {
		v.Version = info.Main.Version
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.time":
			v.Date = s.Value
		}
	}
	return v
}

func ownVersion() string { return ownBuild().Version }

// helpExitCodes is a help topic, which in cobra is a command without a Run function.
func helpExitCodes() *cobra.Command {
	var b strings.Builder
	b.WriteString("drover ends with one of these codes; they keep their meaning:\n")
	for _, e := range exitCodes {
		fmt.Fprintf(&b, "\n  %3d  %s", e.code, e.meaning)
	}
	return &cobra.Command{Use: "exit-codes", Short: "What drover's exit codes mean", Long: b.String()}
}
