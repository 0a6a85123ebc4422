package inventory

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/droverctl/drover/inventory/diag"
)

// This file parses attributes whose strings have a format of their own: names, labels, versions, endpoints, paths,
// quantities, durations and dates. Each method of formats reads the attribute called name into *dst, and reports a
// problem if the value is invalid.

var (
	dnsLabel   = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	dnsName    = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
	labelValue = regexp.MustCompile(`^([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?$`)
	version    = regexp.MustCompile(`^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$`)
	duration   = regexp.MustCompile(`^([0-9]+h)?([0-9]+m)?([0-9]+s)?$`)
	notInLabel = regexp.MustCompile(`[^a-z0-9]+`)
)

// checkName checks that a block's name is valid as the name of a Kubernetes node and in DNS, or as
// the name of a variable.
func (b *block) checkName() {
	if b.spec.kind == variableSpec.kind {
		if !hclsyntax.ValidIdentifier(b.name) || strings.Contains(b.name, "-") {
			b.d.report(diag.Problem{
				Code: CodeName, At: b.where.At("name").Ptr(),
				Summary: fmt.Sprintf("%q cannot be the name of a variable", b.name),
				Fix:     "use letters, digits and _, with a letter first",
			})
		}
		return
	}
	switch {
	case b.spec.kind == "zone":
		b.outsideName(b.name, b.where.At("name"))
		return
	case b.spec.kind == "registry":
		// Without a dot or a port, the first part of an image's name is a user of Docker Hub.
		if !isRegistry(b.name) || !strings.ContainsAny(b.name, ".:") && b.name != "localhost" {
			if strings.Contains(b.name, "@") { // it may have a password
				b.d.sources.hide(b.where.At("name"))
				b.name, b.title = "…@…", b.spec.kind
			}
			b.d.report(diag.Problem{
				Code: CodeName, At: b.where.At("name").Ptr(), Summary: fmt.Sprintf("%q cannot be the name of a registry", b.name),
				Fix: `use the host with which the names of its images begin, such as "docker.io" or "registry.example.net:5000"`,
			})
		}
		return
	case dnsLabel.MatchString(b.name):
		return
	}
	fix := "use a name of at most 63 lower-case letters, digits and dashes, with a letter or digit at both ends"
	if better := strings.Trim(notInLabel.ReplaceAllString(strings.ToLower(b.name), "-"), "-"); dnsLabel.MatchString(better) {
		fix = fmt.Sprintf("use %q", better)
	}
	b.d.report(diag.Problem{
		Code: CodeName, At: b.where.At("name").Ptr(),
		Summary: fmt.Sprintf("%q cannot be the name of a %s", b.name, b.spec.kind), Fix: fix,
	})
}

// labels reads the labels of a Kubernetes node.
func (b *formats) labels(name string, dst *map[string]string) {
	m, ok := b.textMap(name)
	if !ok {
		return
	}
	for _, key := range sortedKeys(m) {
		if !isLabelKey(key) {
			b.badLabel(fmt.Sprintf("%q cannot be the key of a label", key), b.where.AtKey(name, key))
			ok = false
		}
		if !labelValue.MatchString(m[key]) {
			b.badLabel(fmt.Sprintf("%q cannot be the value of label %s", m[key], key), b.where.AtKey(name, key))
			ok = false
		}
	}
	if ok {
		*dst = m
	}
}

// failureDomain reads a failure domain. It becomes the value of the zone label.
func (b *formats) failureDomain(name string, dst *string) {
	if b.text(name, dst) && !labelValue.MatchString(*dst) {
		b.badLabel(fmt.Sprintf("%s %q cannot be the value of a label", name, *dst), b.where.At(name))
	}
}

func (b *formats) badLabel(summary string, at diag.Range) {
	b.d.report(diag.Problem{
		Code: CodeLabel, At: &at, Summary: summary,
		Fix: "use at most 63 letters, digits, - _ and . with a letter or digit at both ends (a key may begin with a domain and /)",
	})
}

func isLabelKey(key string) bool {
	domain, name, prefixed := strings.Cut(key, "/")
	if !prefixed {
		domain, name = "", key
	}
	return name != "" && labelValue.MatchString(name) &&
		(!prefixed || len(domain) <= 253 && dnsName.MatchString(domain))
}

// version reads a version such as 1.37.2.
func (b *formats) version(name string, dst *string) {
	if !b.text(name, dst) || version.MatchString(*dst) {
		return
	}
	spec, _ := b.spec.attr(name)
	fix := fmt.Sprintf("write a full version, such as %s", spec.example)
	if plain := strings.TrimPrefix(*dst, "v"); version.MatchString(plain) {
		fix = fmt.Sprintf("write %q", plain)
	}
	b.d.report(diag.Problem{
		Code: CodeVersion, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s %q is not a version", name, *dst), Fix: fix,
	})
}

// endpoint reads HOST:PORT.
func (b *formats) endpoint(name string, dst *string) {
	if !b.text(name, dst) || isEndpoint(*dst) {
		return
	}
	fix := `write a host and a port, such as "k8s.example.net:6443"`
	if bare := strings.TrimSuffix(strings.TrimPrefix(*dst, "https://"), "/"); isEndpoint(bare) {
		fix = fmt.Sprintf("write %q", bare)
	} else if isEndpoint(bare + ":6443") {
		fix = fmt.Sprintf("add the port: %q", bare+":6443")
	}
	b.d.report(diag.Problem{
		Code: CodeEndpoint, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s %q is not a host and a port", name, *dst), Fix: fix,
	})
}

func isEndpoint(s string) bool {
	host, port, ok := strings.Cut(s, ":")
	n, err := strconv.ParseUint(port, 10, 16)
	if !ok || err != nil || n == 0 {
		return false
	}
	if a, err := netip.ParseAddr(host); err == nil {
		return a.Is4()
	}
	return len(host) <= 253 && dnsName.MatchString(host)
}

// path reads the name of a local file. Relative names are resolved against the directory of the
// inventory file, as with file(). ~ is expanded by the code that opens the file.
func (b *formats) path(name string, dst *string) {
	if b.text(name, dst) && !filepath.IsAbs(*dst) && !strings.HasPrefix(*dst, "~") {
		*dst = filepath.Join(b.scope.dir, *dst)
	}
}

// cpu reads an amount of CPU as Kubernetes writes it.
func (b *formats) cpu(name string, dst *MilliCPU) {
	if n, ok := b.quantity(name, cpuUnits()); ok {
		*dst = MilliCPU(n)
	}
}

func (b *formats) memory(name string, dst *Bytes) {
	if n, ok := b.quantity(name, memoryUnits()); ok {
		*dst = Bytes(n)
	}
}

// quantity reads a Kubernetes quantity. units maps each allowed suffix to its factor.
func (b *formats) quantity(name string, units map[string]int64) (int64, bool) {
	var text string
	if !b.text(name, &text) {
		return 0, false
	}
	if n, ok := quantity(text, units); ok {
		return n, true
	}
	spec, _ := b.spec.attr(name)
	b.d.report(diag.Problem{
		Code: CodeQuantity, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s %q is not a quantity", name, text),
		Fix:     fmt.Sprintf("write it as Kubernetes does, such as %s", spec.example),
	})
	return 0, false
}

// span is the allowed range of a duration.
type span struct{ min, max Seconds }

// duration reads a duration in whole seconds, in Go's format.
func (b *formats) duration(name string, dst *Seconds, l span) {
	var text string
	if !b.text(name, &text) {
		if b.where.Written(name) { // set, but invalid: drop the default
			*dst = 0
		}
		return
	}
	*dst = 0
	at := b.where.At(name)
	took, err := time.ParseDuration(text)
	if err != nil || !duration.MatchString(text) {
		b.d.report(diag.Problem{
			Code: CodeDuration, At: &at,
			Summary: fmt.Sprintf("%s %q is not a duration", name, text),
			Fix:     fmt.Sprintf("write hours, minutes and seconds with their units, such as %s or \"1h30m\"", b.spec.mustAttr(name).example),
		})
		return
	}
	if s := Seconds(took / time.Second); s >= l.min && s <= l.max {
		*dst = s
		return
	}
	b.d.report(diag.Problem{
		Code: CodeOutOfRange, At: &at,
		Summary: fmt.Sprintf("%s %s is out of range", name, text),
		Fix:     fmt.Sprintf("write a duration from %ds to %dh", l.min, l.max/3600),
	})
}

// Date is a day, such as 2027-01-31.
type Date string

// Over reports whether the day has passed in every time zone.
func (d Date) Over(now time.Time) bool {
	day, err := time.Parse(time.DateOnly, string(d))
	return err == nil && !now.Before(day.AddDate(0, 0, 1).Add(12*time.Hour)) // the day ends last in UTC-12
}

// date reads a day as YYYY-MM-DD. It does nothing if this kind of block has no such attribute.
func (b *formats) date(name string, dst *Date) {
	var text string
	if _, known := b.spec.attr(name); !known || !b.text(name, &text) {
		return
	}
	if _, err := time.Parse(time.DateOnly, text); err != nil {
		b.d.report(diag.Problem{
			Code: CodeDate, At: b.where.At(name).Ptr(),
			Summary: fmt.Sprintf("%s %q is not a date", name, text),
			Fix:     "write year, month and day, such as " + b.spec.mustAttr(name).example,
		})
		return
	}
	*dst = Date(text)
}

// trimNewline removes one line ending.
func trimNewline(s string) string {
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}
