package puppetdb

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Node is PuppetDB's record of a host.
type Node struct {
	Certname   string
	FactsAt    time.Time         // when PuppetDB got its facts; zero: it has none
	Extensions map[string]string // certificate extensions, signed by Puppet's CA
	Status     Status

	parts map[string]json.RawMessage // the row's columns, such as "facts.ssh"
}

// Status is the state of a node and of its agent's last run.
type Status struct {
	Known       bool      // PuppetDB has a record of the node
	Deactivated time.Time // when it was deactivated; zero if it was not
	Expired     time.Time // when PuppetDB expired it for inactivity; zero if it did not
	Report      string    // status of the latest report: failed, changed, unchanged, or "" if there is none
	NoopPending bool      // noop mode held back changes
	// CachedOnFailure means that the agent used its cached catalog because it could not get a new one.
	CachedOnFailure bool
}

// Active reports whether the node is known and neither deactivated nor expired.
func (s Status) Active() bool { return s.Known && s.Deactivated.IsZero() && s.Expired.IsZero() }

// readNode parses a row of the inventory entity. It accepts both dotted keys, which projections produce, and nested objects.
func readNode(raw json.RawMessage) (Node, error) {
	var n Node
	if err := json.Unmarshal(raw, &n.parts); err != nil {
		return n, err
	}
	if err := n.text("certname", &n.Certname); err != nil || n.Certname == "" {
		return n, errors.Join(errors.New("it has no certname"), err)
	}
	var err error
	if n.FactsAt, err = parseTime(n.parts["timestamp"]); err != nil {
		return n, fmt.Errorf("%s: timestamp: %w", n.Certname, err)
	}
	n.Extensions = map[string]string{}
	extensions, _ := n.dig("trusted.extensions")
	var values map[string]any
	if len(extensions) > 0 && json.Unmarshal(extensions, &values) != nil {
		return n, fmt.Errorf("%s: trusted.extensions is no map", n.Certname)
	}
	for key, v := range values {
		if text, ok := v.(string); ok {
			n.Extensions[key] = text
		}
	}
	return n, nil
}

func (n Node) text(key string, dst *string) error {
	if raw, ok := n.parts[key]; ok {
		return json.Unmarshal(raw, dst)
	}
	return nil
}

// Text returns the string at a path such as facts.networking.ip. ok is false if it is missing or empty.
func (n Node) Text(path string) (text string, ok bool) {
	raw, ok := n.dig(path)
	if !ok || json.Unmarshal(raw, &text) != nil {
		return "", false
	}
	return text, text != ""
}

// dig returns the value at a dotted path. A column's name may itself contain dots, so dig finds the longest prefix of
// the path that is a column, and descends from there.
func (n Node) dig(path string) (json.RawMessage, bool) {
	parts := strings.Split(path, ".")
	for i := len(parts); i > 0; i-- {
		raw, ok := n.parts[strings.Join(parts[:i], ".")]
		if !ok {
			continue
		}
		for _, key := range parts[i:] {
			var inner map[string]json.RawMessage
			if json.Unmarshal(raw, &inner) != nil {
				return nil, false
			}
			if raw, ok = inner[key]; !ok {
				return nil, false
			}
		}
		return raw, string(raw) != "null"
	}
	return nil, false
}

// readStatus reads a row of the nodes entity.
func readStatus(raw json.RawMessage) (certname string, s Status, err error) {
	var row struct {
		Certname    string          `json:"certname"`
		Deactivated json.RawMessage `json:"deactivated"`
		Expired     json.RawMessage `json:"expired"`
		Report      *string         `json:"latest_report_status"`
		NoopPending *bool           `json:"latest_report_noop_pending"`
		Cached      *string         `json:"cached_catalog_status"`
	}
	if err := json.Unmarshal(raw, &row); err != nil {
		return "", s, err
	}
	if row.Certname == "" {
		return "", s, errors.New("it has no certname")
	}
	s.Known = true
	if s.Deactivated, err = parseTime(row.Deactivated); err != nil {
		return "", s, fmt.Errorf("%s: deactivated: %w", row.Certname, err)
	}
	if s.Expired, err = parseTime(row.Expired); err != nil {
		return "", s, fmt.Errorf("%s: expired: %w", row.Certname, err)
	}
	if row.Report != nil {
		s.Report = *row.Report
	}
	s.NoopPending = row.NoopPending != nil && *row.NoopPending
	s.CachedOnFailure = row.Cached != nil && *row.Cached == "on_failure"
	return row.Certname, s, nil
}

// parseTime parses a timestamp. A null or missing one is the zero time.
func parseTime(raw json.RawMessage) (time.Time, error) {
	if len(raw) == 0 || string(raw) == "null" {
		return time.Time{}, nil
	}
	var text string
	if err := json.Unmarshal(raw, &text); err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, text)
}
