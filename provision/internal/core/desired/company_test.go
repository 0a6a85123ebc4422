package desired

import (
	"strings"
	"testing"
)

func TestWhatKeepsAnEditOfTheCorefile(t *testing.T) {
	const wanted = ".:53 {\n    errors\n    forward . /etc/resolv.conf {\n       max_concurrent 1000\n    }\n}\n"
	inside := func(lines string) string { return strings.Replace(wanted, "errors", lines, 1) }
	for have, want := range map[string]string{
		wanted + "corp.example.net:53 {\n errors\n forward . 10.1.0.53 10.2.0.53:54\n}":    `zone "corp.example.net" { servers = ["10.1.0.53", "10.2.0.53:54"] } would`,
		"consul {\n forward . 10.1.0.1\n}\n" + wanted:                                      `zone "consul" { servers = ["10.1.0.1"] } would`,
		inside("forward corp.example.net. 10.1.0.53"):                                      `zone "corp.example.net" { servers = ["10.1.0.53"] } would`,
		strings.Replace(wanted, "/etc/resolv.conf", "10.1.0.53", 1):                        `block, forwarders = ["10.1.0.53"] would`,
		inside("hosts {\n 10.1.2.3 db.example.net\n fallthrough\n }\n forward . 10.1.0.9"): `hosts = { "db.example.net" = "10.1.2.3" } and forwarders = ["10.1.0.9"] would`,
		inside("log"): "no attribute would keep it",
	} {
		if got := keepCorefile(have, wanted); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q for:\n%s", got, want, have)
		}
	}
}
