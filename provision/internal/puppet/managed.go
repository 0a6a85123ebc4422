package puppet

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/puppet/catalog"
)

// Managed lists the resources that a Puppet agent manages on its host. They come from the agent's cached catalog or,
// failing that, from its resources.txt, which has only their titles. From names the source, and Why says why a source
// could not be used.
type Managed struct{ catalog.Managed }

// line parses one output line of the script that queries the agent; word is its first word. The line holds the
// encoded catalog or resources.txt, or reports that a file is too large. The catalog is printed first and
// takes precedence.
func (m *Managed) line(word, rest string) error {
	if word == "large" {
		size, path, _ := strings.Cut(rest, " ")
		m.Why = fmt.Sprintf("%s has %s bytes: that is more than drover reads", path, size)
		return nil
	}
	if m.From != "" {
		return nil
	}
	form, rest, _ := strings.Cut(rest, " ")
	stamp, encoded, ok := strings.Cut(rest, " ")
	seconds, err := strconv.ParseInt(stamp, 10, 64)
	if !ok || err != nil {
		return fmt.Errorf("missing time")
	}
	content, err := decode(form, encoded)
	if err != nil {
		return err
	}
	defer content.Close()
	parse, from := catalog.Parse, "catalog"
	if word == "resources" {
		parse, from = catalog.ParseTitles, "resources.txt"
	}
	resources, err := parse(io.LimitReader(content, maxCatalog))
	if err != nil { // the file is still being written, or has an unknown format
		m.Why = err.Error()
		return nil //nolint:nilerr // Why reports the error
	}
	m.Resources, m.From, m.At = resources, from, time.Unix(seconds, 0).UTC()
	return nil
}

// decode returns the content of a file that the script printed in base64. form is "gzip" or "plain".
func decode(form, encoded string) (io.ReadCloser, error) {
	raw, err := base64.StdEncoding.DecodeString(encoded)
	switch {
	case err != nil:
		return nil, err
	case form == "gzip":
		return gzip.NewReader(bytes.NewReader(raw))
	case form == "plain":
		return io.NopCloser(bytes.NewReader(raw)), nil
	}
	return nil, fmt.Errorf("unknown encoding %q", form)
}
