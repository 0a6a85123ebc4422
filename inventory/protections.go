package inventory

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// This file refuses flags and settings that replace or switch off one of the cluster's protections, unless they are waived.

// Protections holds the protections block: the settings that may weaken the cluster.
type Protections struct {
	Where   Where    `json:"-"`
	Waivers []Waiver `json:"waivers,omitempty"`
}

// PlainSnapshots names the waiver with which snapshots leave the masters unencrypted again.
const PlainSnapshots = "plain-snapshots"

// Waives reports whether the waiver of that name is written.
func (p Protections) Waives(name string) bool {
	return slices.ContainsFunc(p.Waivers, func(w Waiver) bool { return w.Check == name })
}

// guard is a flag that sets a protection. Its waiver has its name.
type guard struct {
	flag    string
	setting string // the path of the same in the kubelet's config, or ""
	of      string // the protection, for messages
	// keeps reports whether a value, with lists joined by commas, protects at least as well as drover's. nil means that
	// none does, or that drover cannot tell, as for a file.
	keeps func(value string) bool
}

// guards returns the guards of a block kind.
func guards(kind string) []guard {
	strongCiphers := every(`^TLS_(ECDHE_\w+_WITH_)?(AES_\d+_GCM|CHACHA20_POLY1305)`)
	serving := []guard{
		{"tls-min-version", "tlsMinVersion", "TLS 1.2 or later", every(`^VersionTLS1[23]$`)},
		{"tls-cipher-suites", "tlsCipherSuites", "the strong ciphers of TLS", strongCiphers},
	}
	profiling := guard{flag: "profiling", of: "the refusal of profiling requests", keeps: isBool(false)}
	delegating := append(serving, profiling,
		guard{flag: "authentication-kubeconfig", of: "authentication"}, guard{flag: "client-ca-file", of: "authentication"},
		guard{flag: "requestheader-client-ca-file", of: "authentication"},
		guard{flag: "authorization-kubeconfig", of: "authorization"},
		guard{flag: "authorization-always-allow-paths", of: "authorization", keeps: every(`^(/healthz|/readyz|/livez)?$`)},
	)
	return map[string][]guard{
		etcdSpec.kind: {
			{flag: "tls-min-version", of: "TLS 1.2 or later", keeps: every(`^TLS1\.[23]$`)},
			{flag: "cipher-suites", of: "the strong ciphers of TLS", keeps: strongCiphers},
			{flag: "listen-client-http-urls", of: "TLS for all clients", keeps: every(`^https://`)},
			{flag: "peer-skip-client-san-verification", of: "the check of peers' addresses", keeps: isBool(false)},
			{flag: "experimental-peer-skip-client-san-verification", of: "the check of peers' addresses", keeps: isBool(false)},
			{flag: "feature-gates", of: "the check of etcd's data at its start", keeps: none(`InitialCorruptCheck\s*=\s*[fF0]`)},
			{flag: "unsafe-no-fsync", of: "the writing of etcd's log to the disk", keeps: isBool(false)},
		},
		"apiserver": append(serving, profiling,
			guard{flag: "authorization-mode", of: "authorization by Node and RBAC alone", keeps: func(v string) bool { return v == "Node,RBAC" || v == "RBAC,Node" }},
			guard{flag: "authorization-config", of: "authorization by Node and RBAC alone"},
			guard{flag: "authentication-config", of: "the limit of anonymous requests to the health endpoints"},
			guard{flag: "token-auth-file", of: "authentication without tokens that last for ever"},
			guard{flag: "authentication-token-webhook-config-file", of: "authentication by the cluster's own keys alone"},
			guard{flag: "etcd-servers-overrides", of: "an etcd that has all data, for snapshots and backups"},
			guard{flag: "audit-log-format", of: "an audit log with the bodies of requests", keeps: every(`^json$`)},
			guard{flag: "requestheader-allowed-names", of: "authentication", keeps: every(`^front-proxy-client$`)},
			guard{flag: "service-account-lookup", of: "the end of a deleted ServiceAccount's tokens", keeps: isBool(true)},
			guard{flag: "admission-control", of: "drover's admission plugins"},
			guard{flag: "admission-control-config-file", of: "PodSecurity's baseline for all namespaces"},
			guard{flag: "disable-admission-plugins", of: "one of the admission plugins that protect the cluster",
				keeps: none(`NodeRestriction|DenyServiceExternalIPs|PodSecurity|AdmissionPolicy|ServiceAccount|Certificate(Approval|Signing|Subject)`)},
			guard{flag: "runtime-config", of: "drover's admission policies", keeps: none(`(api/all|api/ga|admissionregistration\.k8s\.io/v1(/\w+)?)\s*=\s*[fF0]`)},
			guard{flag: "audit-policy-file", of: "the audit log's policy"}, guard{flag: "audit-log-path", of: "the audit log"},
			guard{flag: "audit-log-maxage", of: "30 days of the audit log", keeps: zeroOrAtLeast(30)},
			guard{flag: "audit-log-maxbackup", of: "10 files of the audit log", keeps: zeroOrAtLeast(10)},
			guard{flag: "audit-log-maxsize", of: "100 MB for a file of the audit log", keeps: zeroOrAtLeast(100)},
			guard{flag: "audit-log-mode", of: "an audit log that drops no event", keeps: every(`^blocking(-strict)?$`)},
			guard{flag: "audit-log-truncate-enabled", of: "an audit log that drops no event", keeps: isBool(false)},
		),
		"controller_manager": append(slices.Clip(delegating), guard{flag: "use-service-account-credentials", of: "the narrow rights of each controller", keeps: isBool(true)}),
		"scheduler":          delegating,
		kubeletSpec.kind: append(serving,
			guard{"anonymous-auth", "authentication.anonymous.enabled", "the refusal of anonymous requests", isBool(false)},
			guard{"client-ca-file", "authentication.x509.clientCAFile", "authentication", nil},
			guard{"authorization-mode", "authorization.mode", "authorization", every(`^Webhook$`)},
			guard{"read-only-port", "readOnlyPort", "authentication on all ports", every(`^0$`)},
			guard{"rotate-certificates", "rotateCertificates", "the renewal of certificates", isBool(true)},
			guard{"seccomp-default", "seccompDefault", "the seccomp profile of all pods", isBool(true)},
			guard{"pod-max-pids", "podPidsLimit", "the limit of a pod's processes", every(`^[1-9]\d*$`)},
			guard{flag: "config-dir", of: "any setting of the kubelet's"},
		),
	}[kind]
}

// every and none return a test of whether all entries of a list match a pattern, or none does.
func every(pattern string) func(string) bool {
	return func(list string) bool {
		matches := regexp.MustCompile(pattern).MatchString
		return !slices.ContainsFunc(strings.Split(list, ","), func(entry string) bool { return !matches(entry) })
	}
}

func none(pattern string) func(string) bool {
	return func(list string) bool { return !regexp.MustCompile(pattern).MatchString(list) }
}

func isBool(want bool) func(string) bool {
	return func(text string) bool {
		have, err := strconv.ParseBool(text)
		return err == nil && have == want
	}
}

// zeroOrAtLeast is for a limit of which 0 means none.
func zeroOrAtLeast(least int) func(string) bool {
	return func(text string) bool {
		n, err := strconv.Atoi(text)
		return err == nil && (n == 0 || n >= least)
	}
}

// text returns the value at a path such as "authorization.mode", as a flag would have it.
func (s Settings) text(path string) (_ string, set bool) {
	key, rest, nested := strings.Cut(path, ".")
	switch value, set := s[key]; inner := value.(type) {
	case map[string]any:
		if nested {
			return Settings(inner).text(rest)
		}
	case []any:
		return strings.Join(strings.Fields(strings.Trim(fmt.Sprint(inner), "[]")), ","), true
	default:
		return fmt.Sprint(value), set
	}
	return "", true
}

// checkProtections runs before hosts inherit settings, so that each is reported where it is written.
func (d *decoder) checkProtections(c *Cluster) {
	names, reported := []string{PlainSnapshots}, map[string]bool{}
	check := func(kind string, w Where, flags Args, config Settings) {
		for _, g := range guards(kind) {
			names = append(names, g.flag)
			refuse := func(what, value string, at diag.Range) {
				if g.keeps != nil && g.keeps(value) || c.Protections.Waives(g.flag) || reported[what+at.String()] {
					return
				}
				reported[what+at.String()] = true // rows of a for_each share it
				d.report(diag.Problem{
					Code: CodeProtection, At: &at, Summary: fmt.Sprintf("%s replaces or switches off a protection: %s", what, g.of),
					Fix: fmt.Sprintf(`remove it; or accept that with waive %q { reason = "…" } in a protections block`, g.flag),
				})
			}
			if values, set := flags[g.flag]; set {
				refuse(member("extra_args", g.flag), strings.Join(values, ","), w.AtKey("extra_args", g.flag))
			}
			if value, set := config.text(g.setting); set && g.setting != "" {
				key, _, _ := strings.Cut(g.setting, ".")
				refuse(member("config", g.setting), value, w.AtKey("config", key))
			}
		}
	}
	check(etcdSpec.kind, c.Etcd.Where, c.Etcd.ExtraArgs, nil)
	check("apiserver", c.APIServer.Where, c.APIServer.ExtraArgs, nil)
	check("controller_manager", c.ControllerManager.Where, c.ControllerManager.ExtraArgs, nil)
	check("scheduler", c.Scheduler.Where, c.Scheduler.ExtraArgs, nil)
	check(kubeletSpec.kind, c.Kubelet.Where, c.Kubelet.ExtraArgs, c.Kubelet.Config)
	for _, h := range c.Hosts() {
		if len(h.Kubelet.ExtraArgs)+len(h.Kubelet.Config) > 0 {
			check(kubeletSpec.kind, h.Kubelet.Where, h.Kubelet.ExtraArgs, h.Kubelet.Config)
		}
	}
	slices.Sort(names)
	validator{d}.checkWaivers(c.Protections.Waivers, slices.Compact(names), nil)
}

func decodeProtections(b *block, p *Protections) {
	p.Where = b.where
	b.each(map[string]diag.Range{}, func(inner *block, _ bool) { p.Waivers = append(p.Waivers, decodeWaiver(inner)) })
}
