package simtest

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/provision/sim/fleettest"
	"github.com/droverctl/drover/provision/sim/hosttest"
)

// What the inventory does not write is what the cluster has, whatever versions drover takes
// for a new one: also where no digest of those is known, and for a node that is added.
func TestVersionsStay(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	lock := filepath.Join(f.Dir, "artifacts.lock.json")
	defaults, _ := digests(t, lock)
	had := map[string]string{
		"etcd": "3.6.14", "containerd": "2.2.8", "runc": "1.3.5", "cni": "1.9.0", "pause": "3.10.0", "coredns": "1.14.6", "calico": "3.30.0",
	}
	for block, version := range had {
		f.Settings += block + " { version = \"" + version + "\" }\n"
	}
	f.Add(0)
	told(t, f, 0, "artifacts", "lock")
	told(t, f, 0, "apply", "--auto-approve")

	f.Settings = ""
	f.Add(0)
	// A newer drover's package has come: nobody has locked its releases, and then somebody has.
	both, images := digests(t, lock)
	old := maps.Clone(both)
	maps.DeleteFunc(old, func(release, _ string) bool {
		return defaults[release] != "" && !strings.HasPrefix(release, "dl.k8s.io")
	})
	for _, files := range []map[string]string{old, both} {
		writeLock(t, lock, files, images)
		if out := told(t, f, 0, "check"); out != "" {
			t.Errorf("%d releases are locked, and check says:\n%s", len(files), out)
		}
	}
	f.Add(1)
	told(t, f, 0, "node", "add", "kube-node-2", "--auto-approve")
	f.Host("kube-node-2").Machine.Edit(func(s *hosttest.State) {
		if link := s.Files["/opt/drover/containerd/current"].Target; link != had["containerd"] {
			t.Errorf("the node that was added has containerd %q", link)
		}
	})
	// A version that is written for what runs on all hosts waits for a run about all of them.
	f.Settings = "calico { version = \"3.30.1\" }\ncoredns { replicas = 3 }\n"
	f.Add(1)
	told(t, f, 0, "artifacts", "lock")
	says(t, said(t, f, 0, "node", "add", "kube-node-3", "--auto-approve"), "calico stays 3.30.0")
	if out := told(t, f, 2, "check"); !strings.Contains(out, "versions.drover") || !strings.Contains(out, "coredns") {
		t.Errorf("after adding a node, check says:\n%s", out)
	}
	// What is written counts, for an upgrade.
	f.Settings = "runc { version = \"1.5.4\" }\n"
	f.Add(0)
	if out := told(t, f, 0, "check"); out != "an upgrade waits: runc 1.3.5 -> 1.5.4. `drover upgrade` makes it\n" {
		t.Errorf("check says:\n%s", out)
	}
	told(t, f, 0, "upgrade", "--auto-approve")
	if has := links(f.Host("kube-node-2")); has["runc/current"] != "1.5.4" || has["containerd/current"] != had["containerd"] {
		t.Errorf("after the upgrade the node has %v", has)
	}
}

// A cluster with the defaults and the lock file of a former drover keeps all that it has, until the inventory names
// other versions.
func TestFormerDefaultsStay(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	lock := filepath.Join(f.Dir, "artifacts.lock.json")
	writeLock(t, lock, nil, nil)
	declare(t, f, "1.37.2", "containerd { version = \"2.2.9\" }\nrunc { version = \"1.3.6\" }\n")
	files, onQuay := digests(t, lock)
	onHub := map[string]string{}
	for image, digest := range onQuay {
		onHub[strings.Replace(image, "quay.io/calico/", "docker.io/calico/", 1)] = digest
	}
	if maps.Equal(onHub, onQuay) {
		t.Fatalf("a new lock file has nothing from quay.io: %v", onQuay)
	}
	writeLock(t, lock, files, onHub)
	told(t, f, 0, "apply", "--auto-approve")

	f.Settings = ""
	f.Add(1)
	told(t, f, 0, "node", "add", "kube-node-2", "--auto-approve")
	has := func(containerd, runc string) {
		t.Helper()
		if l := links(f.Host("kube-node-2")); l["containerd/current"] != containerd || l["runc/current"] != runc {
			t.Errorf("the node has %v", l)
		}
	}
	has("2.2.9", "1.3.6")
	for _, images := range []map[string]string{onQuay, onHub} { // also with a lock file that was made anew
		writeLock(t, lock, files, images)
		told(t, f, 0, "check")
	}
	declare(t, f, "1.37.2", "containerd { version = \"2.3.8\" }\nrunc { version = \"1.5.4\" }\n")
	if more, images := digests(t, lock); len(more) != len(files)+2 || !maps.Equal(images, onHub) {
		t.Errorf("locked again: %v, %v", more, images)
	}
	status := f.Command(drover, "status")
	status.Env = append(status.Env, "DROVER_TODAY=2026-12-29")
	says(t, must(t, measured(t, status, ""), 0).Out, "containerd 2.2 ended", "runc 1.3 ended", "calico 3.30 ended")

	told(t, f, 0, "upgrade", "--auto-approve")
	has("2.3.8", "1.5.4")
}

// A flag that a new cluster's API server does not know is refused before anything is made. One
// that there is may have another release, which knows it.
func TestFlagsOfAnotherRelease(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1})
	const flag = "apiserver { extra_args = { of-another-release = 1 } }\n"
	f.Settings = flag
	f.Add(0)
	told(t, f, 0, "artifacts", "lock")
	told(t, f, 65, "apply", "--auto-approve")

	declare(t, f, "1.37.1", "")
	told(t, f, 0, "apply", "--auto-approve")
	f.Settings = flag
	f.Add(0)
	if out := told(t, f, 2, "check"); !strings.Contains(out, "kube-apiserver") {
		t.Errorf("check says:\n%s", out)
	}
}

// A cluster of which the images are locked later than it was made runs on as it is; the next
// version of an image comes with its digest.
func TestImagesAreLockedLater(t *testing.T) {
	t.Parallel()
	f := fleettest.New(t, drover, fleettest.Config{Masters: 1, Nodes: 1})
	lock := filepath.Join(f.Dir, "artifacts.lock.json")
	files, images := digests(t, lock)
	if len(images) != 5 {
		t.Errorf("locked are the images %v", images)
	}
	writeLock(t, lock, files, nil)
	told(t, f, 0, "apply", "--auto-approve")
	told(t, f, 0, "artifacts", "lock")
	if out := told(t, f, 0, "check"); out != "" {
		t.Errorf("the images are locked, and check says:\n%s", out)
	}
	f.Settings = "coredns { version = \"1.14.8\" }\npause { version = \"3.10.3\" }\n"
	f.Add(0)
	told(t, f, 0, "artifacts", "lock")
	if out := told(t, f, 2, "check"); !strings.Contains(out, "coredns:v1.14.8@sha256:") || strings.Contains(out, "calico") {
		t.Errorf("check says:\n%s", out)
	}
	told(t, f, 0, "apply", "--auto-approve")
	f.Host("kube-node-1").Machine.Edit(func(s *hosttest.State) {
		if config := s.Files["/etc/containerd/config.toml"].Content; !strings.Contains(config, "'registry.k8s.io/pause@sha256:") {
			t.Errorf("containerd has no digest:\n%s", config)
		}
	})
}

func writeLock(t *testing.T, lock string, files, images map[string]string) {
	t.Helper()
	text, err := json.Marshal(map[string]any{"schema_version": 1, "files": files, "images": images})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(lock, text, 0o600); err != nil {
		t.Fatal(err)
	}
}

// digests are those of a lock file.
func digests(t *testing.T, lock string) (files, images map[string]string) {
	t.Helper()
	text, err := os.ReadFile(lock)
	if err != nil {
		t.Fatal(err)
	}
	var content struct{ Files, Images map[string]string }
	if err := json.Unmarshal(text, &content); err != nil {
		t.Fatal(err)
	}
	return content.Files, content.Images
}

// told is what drover prints when it ends as it has to.
func told(t *testing.T, f *fleettest.Fleet, exit int, args ...string) string {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; {
		c := f.Command(drover, args...)
		out, _ := c.CombinedOutput() // its exit code tells
		switch code := c.ProcessState.ExitCode(); {
		case code == exit:
			return string(out)
		case args[0] == "check" && untold(string(out), code) && time.Now().Before(end): // the simulation was too busy
		default:
			t.Fatalf("%v: exit %d:\n%s", args, code, out)
		}
	}
}
