package puppetdb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/wait"
)

// Access holds PuppetDB's URL and the TLS files for it.
type Access struct {
	URL string // https://HOST:PORT, or http:// on loopback
	// Paths of the client certificate, its key and the CA certificate. Plain HTTP needs none.
	Cert, Key, CA string
}

// settings are the Puppet settings for Cert, Key and CA, in the order that the fields method returns.
var settings = []string{"hostcert", "hostprivkey", "localcacert"}

func (a *Access) fields() []*string { return []*string{&a.Cert, &a.Key, &a.CA} }

// agentLimit is the timeout of `puppet config print`, which usually takes a second or two.
const agentLimit = 20 * time.Second

// WithAgent fills in missing paths from the local Puppet agent. It asks Puppet because they differ between distributions.
func (a Access) WithAgent(ctx context.Context) (Access, error) {
	if !strings.HasPrefix(a.URL, "https:") || a.Cert != "" && a.Key != "" && a.CA != "" {
		return a, nil
	}
	puppet, err := exec.LookPath("puppet")
	if err != nil {
		if puppet, err = exec.LookPath("/opt/puppetlabs/bin/puppet"); err != nil {
			return a, errors.New("no client certificate for PuppetDB: this machine has no puppet to ask; give cert, key and ca")
		}
	}
	ctx, cancel := wait.WithTimeout(ctx, agentLimit)
	defer cancel()
	c := exec.CommandContext(ctx, puppet, append([]string{"config", "print", "--section", "agent"}, settings...)...)
	c.WaitDelay = time.Second
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return a, fmt.Errorf("asking Puppet where its certificates are: %s: %w: %s", c, err, strings.TrimSpace(stderr.String()))
	}
	for i, field := range a.fields() {
		if *field != "" {
			continue
		}
		if *field = printed(out, settings[i]); *field == "" {
			return a, fmt.Errorf("asking Puppet where its certificates are: %s says nothing of %s; give cert, key and ca", c, settings[i])
		}
	}
	return a, nil
}

// printed returns a setting from the NAME = VALUE lines of `puppet config print`.
func printed(out []byte, name string) string {
	for line := range strings.Lines(string(out)) {
		if key, value, ok := strings.Cut(line, "="); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}
