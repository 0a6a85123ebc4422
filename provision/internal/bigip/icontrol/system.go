package icontrol

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// Stats is the shape in which a device reports counters and states: a tree with numbers and texts as leaves.
type Stats struct {
	Value       *uint64 // nil if the device has not reported a number
	Description string
	Entries     map[string]Stats
	NestedStats struct{ Entries map[string]Stats }
}

// Rows returns the leaves by their names, one map for each object, however deep a version of TMOS nests them.
func (s Stats) Rows() []map[string]Stats {
	var rows []map[string]Stats
	for _, entries := range []map[string]Stats{s.Entries, s.NestedStats.Entries} {
		isRow := false
		var below []map[string]Stats
		for _, name := range slices.Sorted(maps.Keys(entries)) {
			if entry := entries[name]; entry.Entries == nil && entry.NestedStats.Entries == nil {
				isRow = true
			} else {
				below = append(below, entry.Rows()...)
			}
		}
		if isRow {
			rows = append(rows, entries)
		}
		rows = append(rows, below...)
	}
	return rows
}

// texts returns the texts with the given name in all rows.
func (s Stats) texts(name string) []string {
	var texts []string
	for _, row := range s.Rows() {
		if leaf, ok := row[name]; ok {
			texts = append(texts, leaf.Description)
		}
	}
	return texts
}

// state reads something that every device has, so that 404 can only mean a restart.
func (c *Client) state(ctx context.Context, path string) (Stats, error) {
	var stats Stats
	err := c.read(ctx, path, &stats)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Kind == ErrAbsent {
		failure.Kind = ErrUnavailable
	}
	return stats, err
}

// Ready returns nil if the device has loaded its configuration and is licensed and provisioned,
// and ErrUnavailable if it is not. It needs TMOS 13.1 or later.
func (c *Client) Ready(ctx context.Context) error {
	const path = "tm/sys/ready"
	stats, err := c.state(ctx, path)
	if err != nil {
		return err
	}
	for _, name := range []string{"configReady", "licenseReady", "provisionReady"} {
		if !slices.Equal(stats.texts(name), []string{"yes"}) {
			return &Error{Kind: ErrUnavailable, Host: c.host, Request: "GET " + path, Status: http.StatusOK, Message: name + ` is not "yes"`}
		}
	}
	return nil
}

// Active reports whether the unit carries traffic. A unit without a peer is active.
func (c *Client) Active(ctx context.Context) (bool, error) {
	stats, err := c.state(ctx, "tm/cm/failover-status")
	return slices.Contains(stats.texts("status"), "ACTIVE"), err
}

// Save writes the running configuration to the device's disk. What is not saved is lost at a reboot.
func (c *Client) Save(ctx context.Context) error {
	return c.Write(ctx, http.MethodPost, "tm/sys/config", map[string]string{"command": "save"}, nil)
}

// SyncStatus is how a unit's configuration relates to that of its peers in its sync-failover group.
type SyncStatus struct {
	Status  string   // Standalone, In Sync, Changes Pending, Disconnected, Awaiting Initial Sync, …
	Details []string // the summary and the details, in the device's words
	Group   string   // the name of the group; may be empty if it is in sync
	Ahead   bool     // this unit, and no other, has changes that its peers lack
}

// SyncStatus asks the unit how it stands with its peers.
func (c *Client) SyncStatus(ctx context.Context) (SyncStatus, error) {
	stats, err := c.state(ctx, "tm/cm/sync-status")
	if err != nil {
		return SyncStatus{}, err
	}
	status := SyncStatus{Status: strings.Join(stats.texts("status"), ", "), Details: append(stats.texts("summary"), stats.texts("details")...)}
	if status.Status == "Standalone" || status.Status == "In Sync" {
		return status, nil
	}
	// The status is the worst of all groups, and a unit can be in others that hold nothing of LTM.
	groups, err := List[struct{ Name, Type string }](ctx, c, "tm/cm/device-group")
	if err != nil {
		return SyncStatus{}, err
	}
	devices, err := List[struct{ Name, SelfDevice string }](ctx, c, "tm/cm/device")
	if err != nil {
		return SyncStatus{}, err
	}
	self := "this device"
	for _, device := range devices {
		if device.SelfDevice == "true" {
			self += "|" + regexp.QuoteMeta(device.Name)
		}
	}
	text := strings.Join(status.Details, "\n")
	for _, group := range groups {
		name := regexp.QuoteMeta(group.Name)
		line := regexp.MustCompile(`(?m)^\s*` + name + ` \(([^)]+)\)`).FindStringSubmatch(text)
		if group.Type != "sync-failover" || line == nil {
			continue
		}
		status.Group, status.Status = group.Name, line[1]
		// Not seen on a device: the words for changes on both units, and whether it recommends a direction even then.
		status.Ahead = status.Status == "Changes Pending" && !strings.Contains(strings.ToLower(text), "conflict") &&
			regexp.MustCompile(`(?m)Synchronize (/Common/)?(`+self+`) to group `+name+`\s*$`).MatchString(text)
	}
	return status, nil
}

// SyncTo begins to copy the unit's whole configuration over that of its peers in a device group.
// Call it only if SyncStatus says that the unit is ahead.
func (c *Client) SyncTo(ctx context.Context, group string) error {
	return c.Write(ctx, http.MethodPost, "tm/cm", map[string]string{"command": "run", "utilCmdArgs": "config-sync to-group " + group}, nil)
}
