package resource

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/machine/probe"
	"github.com/droverctl/drover/provision/plan"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

func (h *upgradedHost) Upload(_ context.Context, name string, content host.Content, _ host.FileMeta) error {
	name, text := strings.Replace(name, OptDir, h.top, 1), make([]byte, content.Size)
	_, err := content.ReadAt(text, 0)
	return errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, text, 0o600))
}

// drover's own binary replaces all other versions and the record of its unit's start, unless it is not what it should be.
func TestProgramIsInstalled(t *testing.T) {
	h := newUpgradedHost(t)
	record, binary := filepath.Join(h.bin, "own.service.drover"), filepath.Join(t.TempDir(), "drover")
	for _, test := range []struct{ version, says, links, err string }{
		{"v1.0.0", "drover v1.0.0 (linux)", "current→v1.0.0 v1.0.0", ""},
		{"v1.1.0", "drover v1.1.01 (linux)", "current→v1.0.0 v1.0.0", "is drover v1.1.01 (linux): it has to be drover v1.1.0 for"},
		{"v1.1.0", "drover v1.1.0 (linux)", "current→v1.1.0 v1.1.0", ""},
	} {
		if err := errors.Join(os.WriteFile(record, nil, 0o600), os.WriteFile(binary, []byte("#!/bin/sh\necho '"+test.says+"'\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
		p := Program{Host: "node-1", Name: "kubelet", Unit: "own.service", Binary: Binary{Path: binary, Version: test.version}}
		err := p.Apply(t.Context(), Env{Hosts: map[string]host.Writer{"node-1": h}}, plan.Change{})
		_, gone := os.Stat(record)
		if (err == nil) != (test.err == "") || err != nil && !strings.Contains(err.Error(), test.err) || h.links(t) != test.links || (gone != nil) != (err == nil) {
			t.Errorf("%s: %v; it has %s; the record: %v", test.says, err, h.links(t), gone)
		}
	}
}

// A unit is prepared before its start and tested after it. A failure of either ends the script, and leaves no record.
func TestHooksOfAStart(t *testing.T) {
	hosttest.Programs(t, map[string]string{"systemctl": `case $1 in restart) echo "$1" ;; is-active) echo active ;; esac`})
	for want, hooks := range map[string][2]host.Code{
		"before restart after noted": {"echo before", "unit=other; echo after"},
		"before":                     {"echo before; false; echo more", "echo after"},
		"restart":                    {"", "false; echo more"},
	} {
		u, dir := Unit{Name: "a.service"}, t.TempDir()
		u.Prepare, u.SmokeTest = hooks[0], hooks[1]
		script := strings.ReplaceAll(whole(u.startScript(plan.Change{}, false)), StartedDir, dir)
		res, err := hosttest.Local{}.Probe(t.Context(), host.Script{Text: host.Code(script)}.Cmd())
		record, _ := os.ReadFile(filepath.Join(dir, "a.service.drover"))
		noted := string(record) == u.Item().Want["inputs"]+"\n"
		if got := strings.Join(strings.Fields(string(res.Stdout)), " "); err != nil || got != want || noted != (res.Exit == 0) || noted != strings.HasSuffix(want, "noted") {
			t.Errorf("%q, want %q: %v, %v; recorded: %q", got, want, err, res.Err(), record)
		}
	}
}

// Felix is only restarted if it is pinned: another could come back with the other kind of iptables.
func TestFelixIsRestarted(t *testing.T) {
	for environ, want := range map[string]string{"FELIX_IPTABLESBACKEND=NFT": "-HUP 9\n", "FELIX_IPTABLESBACKEND=Auto": "", "HOME=/": ""} {
		root := t.TempDir()
		if err := errors.Join(os.MkdirAll(root+"/proc/9", 0o755), os.WriteFile(root+"/proc/9/environ", []byte("A=b\x00"+environ+"\x00"), 0o600)); err != nil {
			t.Fatal(err)
		}
		script := probe.FindFelix() + "root=$1; felix() { echo 9; }; kill() { echo \"$*\"; }\n" + felixScript
		if res, err := (hosttest.Local{}).Probe(t.Context(), host.Shell("drover-felix", script, root)); err != nil || res.Exit != 0 || string(res.Stdout) != want {
			t.Errorf("with %s: %q, %v, %v", environ, res.Stdout, err, res.Err())
		}
	}
}
