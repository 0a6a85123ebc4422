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

	"github.com/droverctl/drover/provision/sim/hosttest"
)

// End returns the state of all hosts and API objects as text, for comparing the results of runs. It
// omits what differs between equivalent clusters: keys, serial numbers, times, start counts and
// lock records. Certificates are reduced to their names and usages.
func (f *Fleet) End() string {
	var out strings.Builder
	for _, h := range f.Hosts {
		for _, line := range h.Holds() {
			fmt.Fprintln(&out, h.Name, line)
		}
	}
	for _, object := range f.Objects() {
		fmt.Fprintln(&out, "cluster", object)
	}
	return out.String()
}

// Holds returns the host's part of End: a line for each file, unit and sysctl.
func (h *Host) Holds() []string {
	var out []string
	s := h.Machine.State()
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		if hosttest.OfLock(name) || strings.HasPrefix(name, snapshotDir) { // these differ between runs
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
		if value := s.Sysctls[key]; value != "0" { // 0 is the default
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

// essence returns the Essence of a regular file after a space, and "" for other kinds of files.
func essence(name string, f hosttest.File) string {
	if f.Kind != hosttest.Regular {
		return ""
	}
	return " " + Essence(name, f.Content)
}

// Essence reduces a file's content to what is equal in all clusters built from one inventory: a certificate to its
// names and usages, a key to whether it exists, and anything else to a digest of its stable parts.
func Essence(name, content string) string {
	switch {
	case strings.HasSuffix(name, ".crt"), strings.HasSuffix(name, ".pem"):
		return certificate(content)
	case strings.HasSuffix(name, ".key"), strings.HasSuffix(name, ".pub"), path.Base(name) == "encryption-config.yaml":
		return fmt.Sprint(content != "")
	case path.Base(name) == "record.drover":
		return stableDigest(inOrder(content))
	}
	return stableDigest(content)
}

// timeOfWriting matches the file size and timestamps at the start of a line of record.drover, drover's list of
// the files installed from a release.
const timeOfWriting = `(?m)^\d+(?:\.\d+)+ `

// inOrder removes the sizes and timestamps from a record.drover file and sorts its lines.
func inOrder(record string) string {
	lines := strings.Split(regexp.MustCompile(timeOfWriting).ReplaceAllString(record, ""), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// volatile matches what differs between equivalent clusters: the cluster's UID, digests of keys,
// timestamps and the registry's port.
var volatile = regexp.MustCompile(
	`(?m)^uid.*$|\b[0-9a-f]{40}(?:[0-9a-f]{24})?\b|` + timeOfWriting + `|"changed": "[^"]*"|^# drover rotation .*$|http://127\.0\.0\.1:\d+`)

// stableDigest hashes a text without its volatile parts.
func stableDigest(text string) string {
	return fmt.Sprintf("%.12s", digest(volatile.ReplaceAllString(text, "…")))
}

// certificate describes a PEM certificate without its key, serial number and validity period.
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

// Objects returns a line for each API object. It includes the labels, taints and cordon of a Node,
// and the node of a pod.
func (f *Fleet) Objects() []string {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	var out []string
	for k, objects := range f.api.objects {
		for name, o := range objects {
			if data, _ := o["data"].(object); name == "kube-system/drover-bgp-mesh" { // random, so only its length counts
				o = maps.Clone(o)
				o["data"] = object{"mesh": len(fmt.Sprint(data["mesh"]))}
			}
			line := fmt.Sprintf("%s %s %s %s", cmp.Or(k.group, "core"), k.kind, name, SpecDigest(o))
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

// SpecDigest hashes an object without its status and the metadata that the API server sets.
func SpecDigest(o map[string]any) string {
	o = maps.Clone(o)
	meta := maps.Clone(metadata(o)) // generation also counts temporary taints
	for _, own := range []string{"uid", "resourceVersion", "managedFields", "creationTimestamp", "generation"} {
		delete(meta, own)
	}
	o["metadata"] = meta
	delete(o, "status")
	text, err := json.Marshal(o)
	if err != nil {
		return err.Error()
	}
	if o["kind"] == definitions.kind { // CRDs are large and have no volatile parts
		return fmt.Sprintf("%.12s", digest(string(text)))
	}
	return stableDigest(string(text))
}

// UID returns the UID of the cluster-scoped object with this kind (of) and name, or "" if it does not exist.
func (f *Fleet) UID(of, name string) string {
	f.api.mu.Lock()
	defer f.api.mu.Unlock()
	for k, objects := range f.api.objects {
		if o := objects["/"+name]; k.kind == of && o != nil {
			uid, _ := metadata(o)["uid"].(string)
			return uid
		}
	}
	return ""
}
