package manifests

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
)

// Registry holds the settings from which the files are rendered that tell containerd how to ask a registry.
type Registry struct {
	Name string // as in the names of images: docker.io
	// Server is the scheme and host that are asked. They receive Project and an image's own path, and Name in ?ns=.
	Server, Project string
	// Fallback is the scheme and host that are asked if Server fails, or "". They get neither CA nor login.
	Fallback string
	CA       string // PEM
	// Authorization is the value of that HTTP header, or "". containerd sends it to Server and to the token service that
	// Server names, and to no host that they redirect to.
	Authorization string
}

// Written is a text in each hosts.toml of drover's.
const Written = "Written by drover"

// host matches valid names of registries. They are used as directory names and in TOML strings.
var host = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?$|^\[[0-9a-fA-F:]+\](:[0-9]+)?$`)

// Files returns the CA's file, if there is a CA, and then hosts.toml. containerd reads them with every pull. It passes
// over a hosts.toml that it cannot parse, and asks the registry itself.
func (r Registry) Files() (files []File, err error) {
	_, server, _ := strings.Cut(r.Server, "://")
	if !host.MatchString(r.Name) || !host.MatchString(server) || strings.ContainsAny(r.Project+r.Authorization, "\"\\\n") || r.Fallback != "" && r.Authorization != "" {
		return nil, fmt.Errorf("manifests: registry %q at %q: both must be host or host:port, and a login excludes a fallback", r.Name, r.Server)
	}
	data := struct {
		Server, Mirror, Indent, CA, Authorization string
		OverridePath                              bool
	}{Server: r.Server, Authorization: r.Authorization, OverridePath: r.Project != ""}
	if data.OverridePath {
		data.Server += "/v2/" + strings.TrimSuffix(r.Project, "/")
	}
	if r.CA != "" {
		data.CA = RegistryCAPath(r.Name)
		files = append(files, File{data.CA, 0o644, []byte("# " + Written + " from the inventory; changes made here are undone.\n" + r.CA), Nothing})
	}
	switch { // the settings of a host's entry do not reach the server
	case r.Fallback != "":
		data.Server, data.Mirror, data.Indent = r.Fallback, data.Server, "  "
	case r.Project+r.CA+r.Authorization == "": // as clusters have always had it
		data.Mirror = data.Server
	}
	file := File{Path: RegistryPath(r.Name), Mode: 0o644, Effect: Nothing}
	if r.Authorization != "" {
		file.Mode = 0o600
	}
	file.Content, err = render("hosts.toml", data)
	return append(files, file), err
}

// RegistryPath returns the file in which containerd looks for the settings of a registry.
func RegistryPath(registry string) string { return ContainerdCertsDir + "/" + registry + "/hosts.toml" }

// RegistryCAPath returns the file with the CA of a registry.
func RegistryCAPath(registry string) string {
	return ContainerdCertsDir + "/" + registry + "/drover-ca.pem"
}

// KubeletLoginsPath is the file of KubeletLogins. The kubelet reads it only if there is no config.json, which thus
// stays the operator's.
const KubeletLoginsPath = KubeletDir + "/.dockercfg"

// KubeletLogins returns the file that gives the kubelet an empty login for each of these registries. The kubelet tries a
// pod's pull secrets first, and these displace containerd's login at a token service. It tries without a login only if
// it has none at all, or this empty one.
func KubeletLogins(registries []string) (File, error) {
	logins := map[string]struct{}{}
	for _, name := range registries {
		logins[name] = struct{}{}
	}
	text, err := json.Marshal(logins)
	return File{KubeletLoginsPath, 0o600, append(text, '\n'), Nothing}, err
}
