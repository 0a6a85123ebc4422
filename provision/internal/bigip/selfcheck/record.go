package selfcheck

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/droverctl/drover/provision/internal/bigip/icontrol"
)

// recorder keeps the exchanges of a test, for drover's makers. It leaves out the objects of others at once. Names and
// addresses are replaced at the end, when all are known.
type recorder struct {
	prefix     string // of the names of the test's objects
	step       string
	entries    []entry
	seen       map[string]bool
	names      []string // of units and device groups
	knowsNames bool     // all of them
}

type entry struct {
	Step    string `json:"step"`
	Request string `json:"request"`
	Sent    any    `json:"sent,omitempty"`
	Status  int    `json:"status,omitempty"`
	Answer  any    `json:"answer"`
}

func (c *recorder) addShell(command string, answer []string) {
	c.entries = append(c.entries, entry{Step: c.step, Request: "imish: " + command, Answer: answer})
}

func (c *recorder) add(x icontrol.Exchange) {
	e := entry{Step: c.step, Request: x.Method + " " + strings.ReplaceAll(x.Path, "%20", " "), Status: x.Status}
	_ = json.Unmarshal(x.Sent, &e.Sent) // it is JSON or empty
	if json.Unmarshal(x.Answer, &e.Answer) != nil && len(x.Answer) > 0 {
		e.Answer = "(not JSON)"
	}
	if answer, is := e.Answer.(map[string]any); is {
		c.trim(x.Path, answer)
	}
	// Most readings repeat an earlier one.
	if text := fmt.Sprint(e.Request, e.Answer); x.Method != http.MethodGet || !c.seen[text] {
		c.entries, c.seen[text] = append(c.entries, e), true
	}
}

// trim takes out of an answer what is not the test's.
func (c *recorder) trim(path string, answer map[string]any) {
	items, _ := answer["items"].([]any)
	switch {
	case strings.Contains(path, c.prefix):
	case strings.HasPrefix(path, "tm/cm/"):
		for _, item := range items {
			if fields, is := item.(map[string]any); is {
				c.names = append(c.names, fmt.Sprint(fields["name"]))
				keepOnly(fields, "name", "type", "selfDevice", "autoSync")
			}
		}
	case strings.HasPrefix(path, "tm/ltm/"), strings.HasPrefix(path, "tm/net/"):
		others := func(v any) bool { return !strings.Contains(fmt.Sprint(v), c.prefix) }
		if items != nil {
			answer["items"] = slices.DeleteFunc(items, others)
		}
		entries, _ := answer["entries"].(map[string]any)
		maps.DeleteFunc(entries, func(name string, _ any) bool { return others(name) })
		delete(answer, "description")
	default:
		keepOnly(answer, "kind", "code", "message", "entries", "command", "defaultRouteDomain", "deviceGroup", "trafficGroup")
		if group, is := answer["deviceGroup"].(string); is && group != "none" {
			c.names = append(c.names, group[strings.LastIndex(group, "/")+1:])
		}
	}
}

func keepOnly(fields map[string]any, names ...string) {
	maps.DeleteFunc(fields, func(name string, _ any) bool { return !slices.Contains(names, name) })
}

// private matches what may tell whose a device is: an IPv4 address, a host name, or the full path of an object.
var private = regexp.MustCompile(`(ver=)?\b\d+\.\d+\.\d+\.\d+\b|\b[a-zA-Z][\w-]*(\.[\w-]+)+\.[a-zA-Z]{2,}\b|[( ]/[\w.-]+/[\w./:%-]+`)

// text returns the record.
func (c *recorder) text(t Test, results []Result) []byte {
	outcomes := map[string]Outcome{}
	for _, r := range results {
		outcomes[r.Step] = r.Outcome
	}
	names := append([]string{t.Cluster, t.Device.Partition, t.Peering.BigIP}, c.names...)
	for _, u := range t.Units {
		if address, err := url.Parse(u.URL); err == nil {
			names = append(names, u.User, url.PathEscape(u.User), address.Hostname())
		}
	}
	s := scrubber{prefix: c.prefix, names: slices.DeleteFunc(names, func(name string) bool { return name == "" || name == "drover" }), given: map[string]string{}}
	slices.SortFunc(s.names, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	for i, e := range c.entries {
		if strings.Contains(e.Request, " tm/cm/") && !c.knowsNames {
			e.Answer = "(left out: it may have names)"
		}
		c.entries[i].Request, c.entries[i].Sent, c.entries[i].Answer = s.text(e.Request), s.value(e.Sent), s.value(e.Answer)
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	_ = encoder.Encode(map[string]any{"outcomes": outcomes, "exchanges": c.entries}) // it has come from JSON
	return text.Bytes()
}

// scrubber replaces each name and address by a stand-in, always the same.
type scrubber struct {
	prefix string
	names  []string // the longest first
	given  map[string]string
}

func (s scrubber) standIn(text, format string) string {
	if s.given[text] == "" {
		s.given[text] = fmt.Sprintf(format, len(s.given)+1)
	}
	return s.given[text]
}

func (s scrubber) text(text string) string {
	text = private.ReplaceAllStringFunc(text, func(found string) string {
		switch a, err := netip.ParseAddr(found); {
		case strings.HasPrefix(found, "ver="), err == nil && (a.IsUnspecified() || netip.PrefixFrom(testAddress(0), 24).Contains(a) || a.As4()[0] == 255):
			return found
		case err == nil:
			return s.standIn(found, "192.0.2.%d")
		case found[0] != '(' && found[0] != ' ':
			return s.standIn(found, "host%d.example")
		case strings.Contains(found, s.prefix):
			return found
		}
		return found[:1] + s.standIn(found[1:], "/others/object%d")
	})
	for _, name := range s.names {
		if strings.Contains(text, name) {
			text = regexp.MustCompile(`(^|[^\w])`+regexp.QuoteMeta(name)+`\b`).ReplaceAllString(text, "${1}"+s.standIn(name, "name%d"))
		}
	}
	return text
}

func (s scrubber) value(v any) any {
	switch v := v.(type) {
	case string:
		return s.text(v)
	case []string:
		return s.text(strings.Join(v, "\n"))
	case []any:
		for i := range v {
			v[i] = s.value(v[i])
		}
	case map[string]any:
		out := map[string]any{}
		for _, name := range slices.Sorted(maps.Keys(v)) {
			key := name
			if strings.Contains(name, "/") { // a link; other keys are the API's own words
				key = s.text(name)
			}
			out[key] = s.value(v[name])
		}
		return out
	}
	return v
}
