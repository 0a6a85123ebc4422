package fleettest

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/host/hosttest"
)

// End is what the hosts and the API hold in the end, as text, without what differs
// between two clusters that are the same: keys, serial numbers, times, how often
// something was started, who held the fleet's lock. Of a certificate it tells whom it
// is for.
func (ms *machines) End() string {
	var out strings.Builder
	for _, h := range ms.Hosts {
		for _, line := range h.Holds() {
			fmt.Fprintln(&out, h.Name, line)
		}
	}
	for _, object := range ms.Objects() {
		fmt.Fprintln(&out, "cluster", object)
	}
	return out.String()
}

// Holds is what of End is about the host, a line for each thing.
func (h *Host) Holds() []string {
	var out []string
	s := h.Machine.State()
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		if hosttest.OfLock(name) || strings.HasPrefix(name, snapshotDir) { // of runs, not of the cluster
			continue
		}
		if name == "/var" || name == "/var/lib" { // every real machine has them
			continue
		}
		f := s.Files[name]
		out = append(out, fmt.Sprintf("%s %s %04o %s%s%s", name, f.Kind, f.Mode.Perm(), f.Owner, arrow(f.Target), essence(name, f)))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Units)) {
		out = append(out, fmt.Sprintf("%s enabled=%v active=%v", name, s.Units[name].Enabled, s.Units[name].Active))
	}
	for _, key := range slices.Sorted(maps.Keys(s.Sysctls)) {
		if value := s.Sysctls[key]; value != "0" { // else as it is when nobody sets it
			out = append(out, key+"="+value)
		}
	}
	return out
}

func arrow(target string) string {
	if target == "" {
		return ""
	}
	return " -> " + target
}

func essence(name string, f hosttest.File) string {
	if f.Kind != hosttest.Regular {
		return ""
	}
	return " " + Essence(name, f.Content)
}

// Essence is what of a file's content must be the same in any cluster of an
// inventory.
func Essence(name, content string) string {
	switch {
	case strings.HasSuffix(name, ".crt"), strings.HasSuffix(name, ".pem"):
		return certificate(content)
	case strings.HasSuffix(name, ".key"), strings.HasSuffix(name, ".pub"), path.Base(name) == "encryption-config.yaml":
		return fmt.Sprint(content != "")
	case path.Base(name) == "record.drover":
		return alike(inOrder(content))
	}
	return alike(content)
}

// timeOfWriting begins a record's line of an installed file.
const timeOfWriting = `(?m)^\d+(?:\.\d+)+ `

// inOrder is a record of installed files without the times of writing, its lines in
// an order that does not depend on the file system.
func inOrder(record string) string {
	lines := strings.Split(regexp.MustCompile(timeOfWriting).ReplaceAllString(record, ""), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// own is what differs between clusters that are the same: digests of keys and the cluster's UID,
// a time of writing, that of a host's last change, and the registry.
var own = regexp.MustCompile(
	`(?m)^uid.*$|\b[0-9a-f]{40}(?:[0-9a-f]{24})?\b|` + timeOfWriting + `|"changed": "[^"]*"|http://127\.0\.0\.1:\d+`)

// alike is a digest of a text, the same for those of clusters that are the same.
func alike(text string) string {
	return fmt.Sprintf("%.12s", digest(own.ReplaceAllString(text, "…")))
}

func certificate(text string) string {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return "no certificate"
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%q by %q for %v %v, use %v %v", c.Subject, c.Issuer, c.DNSNames, c.IPAddresses, c.KeyUsage, c.ExtKeyUsage)
}

// Objects are all that the API holds: of a Node with its labels, its taints and whether it is
// cordoned, of a pod with its node.
func (cp *controlPlane) Objects() []string {
	cp.api.mu.Lock()
	defer cp.api.mu.Unlock()
	var out []string
	for k, objects := range cp.api.objects {
		for name, o := range objects {
			line := fmt.Sprintf("%s %s %s %s", cmp.Or(k.group, "core"), k.kind, name, Said(o))
			switch spec, _ := o["spec"].(object); k {
			case nodes:
				line += fmt.Sprintf(" labels=%v taints=%v cordoned=%v", metadata(o)["labels"], spec["taints"], spec["unschedulable"] == true)
			case pods:
				line += fmt.Sprintf(" on %v", spec["nodeName"])
			}
			out = append(out, line)
		}
	}
	slices.Sort(out)
	return out
}

// Said is what of an object is to be so, and neither how it is nor what the API
// says of it.
func Said(o map[string]any) string {
	o = maps.Clone(o)
	meta := maps.Clone(metadata(o)) // and generation: a taint that comes and goes counts there
	for _, own := range []string{"uid", "resourceVersion", "managedFields", "creationTimestamp", "generation"} {
		delete(meta, own)
	}
	o["metadata"] = meta
	delete(o, "status")
	text, err := json.Marshal(o)
	if err != nil {
		return err.Error()
	}
	if o["kind"] == definitions.kind { // they are large, and have nothing that differs
		return fmt.Sprintf("%.12s", digest(string(text)))
	}
	return alike(string(text))
}

// UID is that of an object without a namespace, "" when there is none.
func (cp *controlPlane) UID(of, name string) string {
	cp.api.mu.Lock()
	defer cp.api.mu.Unlock()
	for k, objects := range cp.api.objects {
		if o := objects["/"+name]; k.kind == of && o != nil {
			uid, _ := metadata(o)["uid"].(string)
			return uid
		}
	}
	return ""
}
