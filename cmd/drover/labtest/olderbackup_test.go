package labtest

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Two masters are lost, the third's etcd has stopped, and the only backup is from before the encryption key and the CAs
// were rotated. The two join after the rotations, which take a third of the time with one master.
func TestBackupFromBeforeARotation(t *testing.T) {
	three := shape{Masters: 3, Nodes: 1, Routers: 1, APIServerArgs: map[string]string{"shutdown-delay-duration": "1s"}}
	one := three
	one.Masters = 1
	c := begin(t, accidentLab, three)
	c.set(t, one)
	c.bootstrap(t)
	c.serve(t)
	c.kubectl(t, "create", "secret", "generic", "kept", "--from-literal=word=early")
	recipient, key := operatorKey(t)
	file := filepath.Join(t.TempDir(), "backup")
	ca := regexp.MustCompile(`(?m)^CA +(\S+)`).FindStringSubmatch(c.drover(t, "backup", "--out", file, "--recipient", recipient).Stdout)
	if ca == nil {
		t.Fatal("backup names no CA")
	}
	c.kubectl(t, "delete", "secret", "kept")
	c.rotate(t, "has ended", "encryption", "--now")
	c.rotate(t, "has ended", "ca", "--now", "--force") // which evicts the pod: the backup has it
	c.set(t, three)
	c.apply(t)
	const survivor, digests = "kube-master-1", "sha256sum etc/kubernetes/pki/ca.key etc/kubernetes/encryption-config.yaml"
	newer := c.ssh(t, survivor, "cd / && "+digests)
	c.Must(t, "power", "kill", "kube-master-2")
	c.Must(t, "power", "kill", "kube-master-3")
	c.ssh(t, survivor, "systemctl stop etcd")

	restore := []string{"etcd", "recover", "--lost", "kube-master-2", "kube-master-3", "--survivor", survivor, "--from", file, "--identity", key}
	c.refuses(t, "its CA is not trusted by", append(restore, "--confirm", c.Name)...)
	c.refuses(t, "the cluster gets the keys of the backup again", append(restore, "--ca-fingerprint", ca[1])...) // not confirmed
	c.follow(t, operator{
		fills: map[string]string{"FILE": file + " --ca-fingerprint " + ca[1], "KEY": key},
		chooses: func(_ string, commands []string) []string {
			if i := slices.IndexFunc(commands, func(c string) bool { return strings.Contains(c, "--from") }); i >= 0 {
				return commands[i : i+1]
			}
			return commands[:min(len(commands), 1)]
		},
		supplies: func(t *testing.T, problem string) bool {
			lost := strings.Contains(problem, "delete it from the inventory")
			if lost {
				c.set(t, one)
			}
			return lost
		},
	})
	if word := c.kubectl(t, "get", "secret", "kept", "-o", `go-template={{.data.word | base64decode}}`); word != "early" {
		t.Errorf("the Secret has %q", word)
	}
	if kept := c.ssh(t, survivor, "cd /var/lib/etcd/before-recovery-*/keys && "+digests); kept != newer {
		t.Errorf("the keys of the former data were\n%s\nand these are kept:\n%s", newer, kept)
	}
	now(c.namesResolve)(t)
}
