package catalog

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// Managed is what Puppet manages on a host.
type Managed struct {
	Resources []Resource
	// From is the file of the Puppet agent that Resources came from: "catalog" (its cached catalog), or
	// "resources.txt", which only has types and titles. From is empty if neither was available.
	From string
	At   time.Time // modification time of the source
	// Why explains why the catalog could not be used. It may be empty.
	Why string
}

// Resource is a resource that Puppet manages.
type Resource struct {
	Type, Title string
	// File and Line are its place in a manifest, if known.
	File string
	Line int
	// Bare means that the resource came from resources.txt, so only its type and title are known.
	Bare bool

	parameters parameters
}

// parameters are the parameters that are needed to find conflicts.
type parameters map[string]string

// keptParameters lists the resource parameters that Parse keeps. In addition, "content" is kept for sysctl
// files.
var keptParameters = map[string]bool{
	"path": true, "name": true, "target": true, "incl": true, "ensure": true, "enable": true, "value": true, "key": true,
	"recurse": true, "recurselimit": true, "purge": true, "ignore": true, "ignore_foreign": true, "noop": true, "val": true,
}

// String returns the resource in Puppet's notation.
func (r Resource) String() string { return r.Type + "[" + r.Title + "]" }

// Place returns where the resource is declared.
func (r Resource) Place() string {
	switch {
	case r.File == "":
		return "manifest unknown"
	case r.Line == 0:
		return r.File
	}
	return fmt.Sprintf("%s:%d", r.File, r.Line)
}

// Parse parses a cached catalog.
func Parse(from io.Reader) ([]Resource, error) {
	var c struct {
		Resources []struct {
			Type, Title, File string
			Line              int
			Exported, Virtual bool
			Parameters        map[string]any
		}
	}
	d := json.NewDecoder(from)
	d.UseNumber() // a float64 would change the text: 1.048576e+06
	if err := d.Decode(&c); err != nil {
		return nil, fmt.Errorf("not a catalog: %w", err)
	}
	if c.Resources == nil {
		return nil, fmt.Errorf("not a catalog: it has no resources")
	}
	var out []Resource
	for _, r := range c.Resources {
		if r.Exported || r.Virtual { // such resources are not applied on this host
			continue
		}
		p := parameters{}
		for name, value := range r.Parameters {
			settings := name == "content" && strings.EqualFold(r.Type, "file")
			if keptParameters[name] || settings && isSysctlFile(pathOf(r.Title, r.Parameters)) {
				p[name] = text(value)
			}
		}
		out = append(out, Resource{Type: r.Type, Title: r.Title, File: r.File, Line: r.Line, parameters: p})
	}
	return out, nil
}

func pathOf(title string, p map[string]any) string {
	if path, ok := p["path"].(string); ok {
		return path
	}
	return title
}

// text returns a parameter as text, with one line per element of a list. Sensitive values are
// dropped.
func text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case bool, json.Number:
		return fmt.Sprint(v)
	case []any:
		var words []string
		for _, e := range v {
			words = append(words, text(e))
		}
		return strings.Join(words, "\n")
	}
	return ""
}

// ParseTitles parses resources.txt. It has one line type[title] per resource, with the type in
// lower case.
func ParseTitles(from io.Reader) ([]Resource, error) {
	var out []Resource
	lines := bufio.NewScanner(from)
	for lines.Scan() {
		kind, rest, _ := strings.Cut(strings.TrimSpace(lines.Text()), "[")
		if title, whole := strings.CutSuffix(rest, "]"); whole && kind != "" {
			out = append(out, Resource{Type: typeName(kind), Title: title, Bare: true})
		}
	}
	return out, lines.Err()
}

// typeName capitalizes a type name as catalogs do: sysctl::value becomes Sysctl::Value.
func typeName(kind string) string {
	parts := strings.Split(kind, "::")
	for i, p := range parts {
		if p != "" {
			parts[i] = strings.ToUpper(p[:1]) + p[1:]
		}
	}
	return strings.Join(parts, "::")
}
