package inventory

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/droverctl/drover/inventory/diag"
)

// This file parses attributes that hold URLs, host names, SSH host keys and taints. Each method reads the attribute
// called name into *dst, and reports a problem if the value is invalid.

// url reads the URL of a web server, with or without a path.
func (b *formats) url(name string, dst *string) {
	if !b.text(name, dst) {
		return
	}
	u, err := url.Parse(*dst)
	if err == nil && (u.Scheme == "http" || u.Scheme == "https") && isHost(u.Hostname()) &&
		u.User == nil && u.RawQuery == "" && u.Fragment == "" {
		*dst = strings.TrimRight(*dst, "/")
		return
	}
	if strings.Contains(*dst, "@") { // it may contain a password
		b.d.sources.hide(rangeOf(b.attrs[name].Range))
	}
	fix := "write " + b.spec.mustAttr(name).sample()
	if isRegistry(*dst) {
		fix = fmt.Sprintf("write %q", "https://"+*dst)
	}
	b.d.report(diag.Problem{
		Code: CodeURL, At: b.where.At(name).Ptr(),
		Summary: fmt.Sprintf("%s is not the URL of a web server", name),
		Detail:  "It must begin with http:// or https:// and have no password, query or fragment.", Fix: fix,
	})
	*dst = ""
}

// registry reads HOST[:PORT][/PROJECT].
func (b *formats) registry(name string, dst *string) {
	if !b.text(name, dst) || isProject(*dst) {
		return
	}
	fix := "write " + b.spec.mustAttr(name).sample()
	_, bare, _ := strings.Cut(*dst, "://")
	if bare = strings.TrimRight(bare, "/"); isProject(bare) {
		fix = fmt.Sprintf("write %q", bare)
		if strings.HasPrefix(*dst, "http://") {
			fix += " and registry_http = true"
		}
	}
	b.d.report(diag.Problem{
		Code: CodeEndpoint, At: b.where.At(name).Ptr(),
		Summary: b.withValue(name, *dst) + " is not the host and port of a registry", Fix: fix,
	})
}

// certificates reads certificates in PEM. They are public, so the value may come from file(), whose result counts
// as secret. Only the certificates are stored: text around them is dropped, and a key is a mistake. hint ends the fix.
func (b *formats) certificates(name string, dst *string, hint string) {
	v, ok := b.evaluate(name)
	if !ok {
		return
	}
	if v, _ = v.UnmarkDeep(); !v.IsWhollyKnown() {
		b.value(name) // reports it
		return
	}
	if v.Type() != cty.String {
		b.wrongType(name, "a string", v)
		return
	}
	p := diag.Problem{
		Code: CodeCertificate, At: b.where.At(name).Ptr(), Summary: name + " has no certificate in PEM",
		Fix: "write " + b.spec.mustAttr(name).sample() + hint,
	}
	var kept bytes.Buffer
	for block, rest := pem.Decode([]byte(v.AsString())); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err != nil || block.Type != "CERTIFICATE" {
			b.hideSecret(b.attrs[name]) // it may be a key
			p.Summary = name + " has something other than certificates"
			kept.Reset()
			break
		}
		kept.Write(pem.EncodeToMemory(&pem.Block{Type: block.Type, Bytes: block.Bytes}))
	}
	if *dst = kept.String(); *dst == "" {
		b.d.report(p)
	}
}

// userAndPassword matches the "user:password@" of an address.
var userAndPassword = regexp.MustCompile(`:.*@`)

// withValue returns an attribute's name and value for a message. A value that may contain a password is left
// out, and so is its line of the source.
func (b *formats) withValue(name, value string) string {
	if !userAndPassword.MatchString(value) {
		return fmt.Sprintf("%s %q", name, value)
	}
	b.d.sources.hide(rangeOf(b.attrs[name].Range))
	return name
}

// isRegistry reports whether s is HOST or HOST:PORT.
func isRegistry(s string) bool { return isHost(s) || isEndpoint(s) }

// isProject reports whether s is a registry, with or without the path of a project.
func isProject(s string) bool {
	host, _, _ := strings.Cut(s, "/")
	return isRegistry(host) && projectPath.MatchString(s[len(host):]) && !strings.HasPrefix(s+"/", host+"/v2/")
}

func isHost(s string) bool {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.Is4()
	}
	return len(s) <= 253 && dnsName.MatchString(s)
}

// hostName reads a host name or an IPv4 address.
func (b *formats) hostName(name string, dst *string) {
	if b.text(name, dst) && !isHost(*dst) {
		b.badEndpoint(name, *dst, "a host name or IPv4 address")
	}
}

var userName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// jump reads an SSH jump host: [user@]host[:port].
func (b *formats) jump(name string, dst *string) {
	if !b.text(name, dst) {
		return
	}
	user, rest, hasUser := strings.Cut(*dst, "@")
	if !hasUser {
		user, rest = "root", *dst // any valid name, only to pass the check below
	}
	if !userName.MatchString(user) || !isRegistry(rest) {
		b.badEndpoint(name, *dst, "[user@]host[:port]")
	}
}

func (b *formats) badEndpoint(name, text, want string) {
	b.d.report(diag.Problem{
		Code: CodeEndpoint, At: b.where.At(name).Ptr(),
		Summary: b.withValue(name, text) + " is not " + want, Fix: "write " + b.spec.mustAttr(name).sample(),
	})
}

// hostKey reads a public key as in known_hosts and in the output of ssh-keyscan, without the host
// in front. The SSH client checks later whether it is a valid key.
func (b *formats) hostKey(name string, dst *string) {
	if !b.text(name, dst) {
		return
	}
	fields := strings.Fields(*dst)
	if len(fields) > 2 && !isKeyType(fields[0]) && isKeyType(fields[1]) {
		b.badHostKey(name, fmt.Sprintf("leave out %q before the key's type", fields[0]))
		return
	}
	if len(fields) < 2 || !isKeyType(fields[0]) {
		b.badHostKey(name, "write "+b.spec.mustAttr(name).sample())
		return
	}
	if _, err := base64.StdEncoding.DecodeString(fields[1]); err != nil {
		b.badHostKey(name, "copy the whole line that ssh-keyscan HOST prints, without the host")
		return
	}
	*dst = fields[0] + " " + fields[1]
}

func isKeyType(s string) bool {
	return strings.HasPrefix(s, "ssh-") || strings.HasPrefix(s, "ecdsa-sha2-") || strings.HasPrefix(s, "sk-")
}

func (b *formats) badHostKey(name, fix string) {
	b.d.report(diag.Problem{
		Code: CodeHostKey, At: b.where.At(name).Ptr(),
		Summary: name + " is not a host's public key: type and key", Fix: fix,
	})
}

// taints reads a list of KEY[=VALUE]:EFFECT.
func (b *formats) taints(name string, dst *[]Taint) {
	list, ok := b.texts(name)
	if !ok {
		return
	}
	for i, text := range list {
		t, fix := parseTaint(text)
		if fix == "" {
			*dst = append(*dst, t)
			continue
		}
		b.d.report(diag.Problem{
			Code: CodeTaint, At: b.where.AtElement(name, i).Ptr(),
			Summary: fmt.Sprintf("%q is not a taint", text), Fix: fix,
		})
	}
}

// parseTaint parses KEY[=VALUE]:EFFECT. If text is invalid, fix says how to correct it; otherwise fix is empty.
func parseTaint(text string) (t Taint, fix string) {
	effects := []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}
	left, effect, ok := strings.Cut(text, ":")
	key, value, _ := strings.Cut(left, "=")
	switch {
	case !ok:
		return t, fmt.Sprintf("add the effect: %q", text+":NoSchedule")
	case !isLabelKey(key) || !labelValue.MatchString(value):
		return t, `write KEY=VALUE:EFFECT or KEY:EFFECT, such as "dedicated=gpu:NoSchedule"`
	}
	for _, e := range effects {
		if e == effect {
			return Taint{key, value, effect}, ""
		}
	}
	for _, e := range effects {
		if strings.EqualFold(e, effect) || nearest(strings.ToLower(effect), []string{strings.ToLower(e)}) != "" {
			return t, fmt.Sprintf("did you mean %q?", left+":"+e)
		}
	}
	return t, "end it in one of these: " + strings.Join(effects, ", ")
}
