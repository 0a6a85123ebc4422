package inventory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory/internal/upstream"
)

func TestProtections(t *testing.T) {
	const cluster = "cluster \"a\" { masters = [\"m\"] }\nkube_master \"m\" { address = \"10.0.0.1\" }\n"
	refused := func(text string) (fixes []string) {
		_, problems := Options{Instead: map[string][]byte{"a.hcl": []byte(cluster + text)}}.Load("a.hcl")
		for _, p := range problems {
			if p.Code != CodeProtection {
				t.Errorf("%s: %v", text, p)
			}
			fixes = append(fixes, p.Fix)
		}
		return fixes
	}
	flag := func(kind, entry string) string { return fmt.Sprintf("%s { extra_args = { %s } }\n", kind, entry) }
	config := func(entry string) string { return "kubelet { config = { " + entry + " } }\n" }
	for text, waiver := range map[string]string{ // "" for what is taken
		flag("apiserver", `enable-admission-plugins = "AlwaysPullImages"`):                      "",
		flag("apiserver", `disable-admission-plugins = "DefaultStorageClass"`):                  "",
		flag("apiserver", `disable-admission-plugins = ["DefaultStorageClass", "PodSecurity"]`): "disable-admission-plugins",
		flag("apiserver", `authorization-mode = ["Node", "RBAC"]`):                              "",
		flag("apiserver", `authorization-mode = "Node,RBAC,AlwaysAllow"`):                       "authorization-mode",
		flag("apiserver", `admission-control-config-file = "/etc/a.yaml"`):                      "admission-control-config-file",
		flag("apiserver", `audit-log-maxage = 90, tls-min-version = "VersionTLS13"`):            "",
		flag("apiserver", `audit-log-maxage = 7`):                                               "audit-log-maxage",
		flag("apiserver", `audit-log-path = ""`):                                                "audit-log-path",
		flag("apiserver", `runtime-config = "api/all=false,api/v1=true"`):                       "runtime-config",
		flag("apiserver", `tls-cipher-suites = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"`):        "",
		flag("scheduler", `tls-cipher-suites = "TLS_RSA_WITH_AES_256_GCM_SHA384"`):              "tls-cipher-suites",
		flag("controller_manager", `authorization-always-allow-paths = "/healthz,/metrics"`):    "authorization-always-allow-paths",
		flag("etcd", `cipher-suites = ""`):                                                      "cipher-suites",
		flag("kubelet", `seccomp-default = "False"`):                                            "seccomp-default",
		config(`authentication = { anonymous = { enabled = true } }`):                           "anonymous-auth",
		config(`authentication = { webhook = { cacheTTL = "1m" } }, podPidsLimit = 1024`):       "",
		config(`tlsCipherSuites = ["TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"]`):  "",
		config(`tlsCipherSuites = []`):                                                          "tls-cipher-suites",
		"kube_node \"n\" {\naddress = \"10.0.0.2\"\n" + config(`readOnlyPort = 10255`) + "}\n":  "read-only-port",
	} {
		got := refused(text)
		if waiver == "" && got != nil || waiver != "" && (len(got) != 1 || !strings.Contains(got[0], `waive "`+waiver+`"`)) {
			t.Errorf("%swant the waiver %q: %q", text, waiver, got)
		}
		if waiver != "" && refused(text+"protections {\nwaive \""+waiver+"\" { reason = \"r\" }\n}\n") != nil {
			t.Errorf("%sis refused with its waiver", text)
		}
	}
}

// A guard with a misspelt flag would guard nothing.
func TestGuardsAreFlags(t *testing.T) {
	v := DefaultVersions()
	for kind, program := range map[string]upstream.Program{
		"etcd": upstream.Find("etcd", v.Etcd), "apiserver": upstream.Find("kube-apiserver", v.Kubernetes), "kubelet": upstream.Find("kubelet", v.Kubernetes),
		"controller_manager": upstream.Find("kube-controller-manager", v.Kubernetes), "scheduler": upstream.Find("kube-scheduler", v.Kubernetes),
	} {
		for _, g := range guards(kind) {
			if !slices.Contains(program.Flags, g.flag) {
				t.Errorf("%s has no flag %s", kind, g.flag)
			}
		}
	}
}
