package guide

import (
	"embed"
	"path"
	"slices"
	"strings"
)

//go:embed *.md
var pages embed.FS

// Topic is a page: its name, as in `drover help NAME`, and its title.
type Topic struct{ Name, Title string }

// order returns the pages in reading order. Unlisted pages follow by name.
func order() []string {
	return []string{
		"start", "runs", "systems", "ssh", "networks", "bigip", "selftest", "services", "teams", "passwords", "puppet", "puppetdb", "nodes", "masters", "upgrade",
		"controller", "certificates", "access", "signon", "protections", "rotation", "snapshots", "etcd", "capacity", "artifacts", "registries", "offline",
		"recovery", "restore", "machines", "drift", "trouble", "lab",
	}
}

// Topics are all pages.
func Topics() []Topic {
	names := order()
	entries, _ := pages.ReadDir(".") // cannot fail for an embedded directory
	for _, e := range entries {
		if name := strings.TrimSuffix(e.Name(), path.Ext(e.Name())); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	var topics []Topic
	for _, name := range names {
		source, _ := Source(name)
		topics = append(topics, Topic{name, title(source)})
	}
	return topics
}

// title is a page's first heading.
func title(source string) string {
	for line := range strings.Lines(source) {
		if text, ok := strings.CutPrefix(line, "# "); ok {
			return strings.TrimSpace(text)
		}
	}
	return ""
}

// Source returns the Markdown of a page, and whether the page exists.
func Source(name string) (source string, ok bool) {
	b, err := pages.ReadFile(name + ".md")
	return string(b), err == nil
}
