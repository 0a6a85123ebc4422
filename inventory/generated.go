package inventory

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"
)

// This file writes and reads the inventory file of hosts that `drover inventory import puppetdb` generates.

// generatedMark begins the first line of a file that drover writes. The SHA-256 digest of the rest
// of the file follows, so that edits are detected.
const generatedMark = "# written by drover, sha256:"

// Generated returns a file with a block for each host. The order of hosts does not matter. A block
// has the role, name, address, failure domain, certname and pinned host key. comment becomes the
// comment at the top of the file.
func Generated(hosts []Host, comment string) []byte {
	f := hclwrite.NewEmptyFile()
	for i, h := range sortedHosts(hosts) {
		if i > 0 {
			f.Body().AppendNewline()
		}
		row := f.Body().AppendNewBlock(string(h.Role), []string{h.Name}).Body()
		set := func(body *hclwrite.Body, name, value string) {
			if value != "" {
				body.SetAttributeValue(name, cty.StringVal(value))
			}
		}
		set(row, "address", h.Address.String())
		set(row, "failure_domain", h.FailureDomain)
		set(row, "certname", h.Certname)
		if h.SSH.HostKey != "" {
			row.AppendNewline()
			set(row.AppendNewBlock("ssh", nil).Body(), "host_key", h.SSH.HostKey)
		}
	}
	var text bytes.Buffer
	for line := range strings.Lines(comment) {
		text.WriteString("# " + line)
	}
	text.WriteString("\n\n")
	text.Write(hclwrite.Format(f.Bytes()))
	return append([]byte(generatedMark+digest(text.Bytes())+"\n"), text.Bytes()...)
}

// sortedHosts returns masters first, then nodes, each sorted by name with numbers in numeric order.
func sortedHosts(hosts []Host) []Host {
	sorted := slices.Clone(hosts)
	slices.SortFunc(sorted, func(a, b Host) int {
		if a.Role != b.Role {
			return strings.Compare(string(a.Role), string(b.Role)) // kube_master is before kube_node
		}
		return compareNames(a.Name, b.Name)
	})
	return sorted
}

// compareNames sorts node-9 before node-10.
func compareNames(a, b string) int {
	x, y := strings.TrimRight(a, "0123456789"), strings.TrimRight(b, "0123456789")
	if x != y || len(a) == len(b) {
		return strings.Compare(a, b)
	}
	return len(a) - len(b)
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// NotGeneratedError means that drover did not write a file, or that the file was edited afterwards.
type NotGeneratedError struct {
	File   string
	Edited bool // drover wrote it, and it was changed afterwards
}

func (e *NotGeneratedError) Error() string {
	if e.Edited {
		return fmt.Sprintf("%s was edited after drover wrote it, and drover would overwrite the changes. Move them to a file of your own (the import then skips the hosts in it), and remove this file", e.File)
	}
	return fmt.Sprintf("%s was not written by drover, so drover does not overwrite it: name another file", e.File)
}

// ReadGenerated reads the hosts of a file that Generated wrote. Any other file is a
// NotGeneratedError.
func ReadGenerated(name string, src []byte) ([]Host, error) {
	first, rest, _ := bytes.Cut(src, []byte("\n"))
	sum, ours := strings.CutPrefix(string(first), generatedMark)
	if !ours {
		return nil, &NotGeneratedError{File: name}
	}
	if sum != digest(rest) {
		return nil, &NotGeneratedError{File: name, Edited: true}
	}
	// Load src as an inventory of its own. LoadPart accepts that it has no cluster block.
	c, problems := Options{Instead: map[string][]byte{name: src}}.LoadPart(name)
	if c == nil {
		return nil, problems
	}
	for _, h := range [][]Host{c.KubeMasters, c.KubeNodes} {
		for i := range h {
			h[i].SSH = SSH{HostKey: h[i].SSH.HostKey} // other settings come from the inventory
		}
	}
	return c.Hosts(), nil
}
