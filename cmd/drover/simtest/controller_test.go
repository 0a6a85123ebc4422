package simtest

import (
	"os"
	"strings"
	"testing"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

const (
	controllerDir  = "/opt/drover/drover-controller"
	controllerUnit = "drover-controller.service"
)

// controllerOf returns the version of a master's controller.
func controllerOf(h *fleettest.Host) string {
	return h.Machine.State().Files[controllerDir+"/current"].Target
}

// installedByAnother makes a master's controller one of another version.
func installedByAnother(h *fleettest.Host, version string) {
	was := controllerDir + "/" + controllerOf(h)
	h.Machine.Edit(func(s *hosttest.State) {
		for _, name := range s.Below(was) {
			s.Files[controllerDir+"/"+version+strings.TrimPrefix(name, was)] = s.Files[name]
			delete(s.Files, name)
		}
		link := s.Files[controllerDir+"/current"]
		link.Target = version
		s.Files[controllerDir+"/current"] = link
	})
}

// Two callers with different versions of drover do not take turns, and a look does not read the binary.
func TestControllerIsOnlyUpdatedToANewerVersion(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Nodes: 1})
	master := f.Host("kube-master-1")
	own := controllerOf(master)
	starts := func() int { return master.Machine.State().Units[controllerUnit].Starts }
	before := starts()

	installedByAnother(master, "0-older")
	says(t, said(t, f, 2, "plan"), "program:drover-controller", "unit:"+controllerUnit)
	master.Machine.Precede("# drover start", func(s *hosttest.State, call hosttest.Call) {
		_, recorded := s.Files["/var/lib/drover/started/"+controllerUnit+".drover"]
		if recorded && call.Header().Vars["unit"] == controllerUnit {
			t.Error("if the run were killed before this restart, the next would leave the old version running")
		}
	})
	said(t, f, 0, "apply", "--auto-approve")
	if got := controllerOf(master); got != own || starts() != before+1 {
		t.Errorf("it has %s, want %s, and was started %d times", got, own, starts()-before)
	}

	installedByAnother(master, "v999.0.0")
	if err := os.Remove(f.Controller()); err != nil {
		t.Fatal(err)
	}
	said(t, f, 0, "check")
	says(t, said(t, f, 0, "apply", "--auto-approve"), "nothing to do")
}

// A controller that cannot be installed fails the run, but nothing else in it.
func TestBrokenControllerHoldsNothingUp(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	if err := os.Remove(f.Controller()); err != nil {
		t.Fatal(err)
	}
	says(t, said(t, f, 1, "apply", "--auto-approve"), "sending drover's binary")
	for line := range strings.Lines(told(t, f, 2, "check")) {
		if strings.HasPrefix(line, "kube-") && !strings.Contains(line, "drover-controller") || strings.HasPrefix(line, "cluster") {
			t.Errorf("this is left too: %s", line)
		}
	}
}

func TestControllerIsInstalledWithoutSFTP(t *testing.T) {
	t.Parallel()
	f := settled(t, fleettest.Config{Masters: 1, Host: func(_ string, c *hosttest.Config) { c.NoSFTP = true }})
	if controllerOf(f.Host("kube-master-1")) == "" {
		t.Error("the master has no controller")
	}
}
