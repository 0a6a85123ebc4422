package icontrol

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"path"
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
	const ready = "tm/sys/ready"
	stats, err := c.state(ctx, ready)
	if errors.Is(err, ErrDenied) { // a device that loads its configuration does not even have its own profiles
		_, err = c.state(ctx, "tm/ltm/profile/tcp/~Common~tcp?$select=name")
		return err
	}
	if err != nil {
		return err
	}
	for _, name := range []string{"configReady", "licenseReady", "provisionReady"} {
		if !slices.Equal(stats.texts(name), []string{"yes"}) {
			return &Error{Kind: ErrUnavailable, Host: c.host, Request: "GET " + ready, Status: http.StatusOK, Message: name + ` is not "yes"`}
		}
	}
	return nil
}

// Active reports whether the unit carries traffic. A unit without a peer is active.
func (c *Client) Active(ctx context.Context) (bool, error) {
	stats, err := c.state(ctx, "tm/cm/failover-status")
	return slices.Contains(stats.texts("status"), "ACTIVE"), err
}

// Save writes the running configuration of a partition to the device's disk. What is not saved is lost at a reboot.
func (c *Client) Save(ctx context.Context, partition string) error {
	return c.Write(ctx, http.MethodPost, "tm/sys/config", map[string]any{"command": "save", "options": []map[string]string{{"partitions": "{ " + partition + " }"}}}, nil)
}

// Roles returns the roles of the client's user, such as "manager" or "admin". A user may be denied that.
func (c *Client) Roles(ctx context.Context) (roles []string, _ error) {
	var user struct{ PartitionAccess []struct{ Role string } }
	err := c.Get(ctx, "tm/auth/user/"+url.PathEscape(c.config.User)+"?$select=partitionAccess", &user)
	for _, access := range user.PartitionAccess {
		roles = append(roles, access.Role)
	}
	return roles, err
}

// SyncStatus is how a unit's configuration relates to that of its peers in its sync-failover group.
type SyncStatus struct {
	Status  string   // of that group: Standalone, In Sync, Changes Pending, Not All Devices Synced, Disconnected, …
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
	i := slices.IndexFunc(groups, func(g struct{ Name, Type string }) bool { return g.Type == "sync-failover" })
	if i < 0 { // a unit is in one at most
		return status, nil
	}
	status.Group = groups[i].Name
	devices, err := List[struct{ Name, SelfDevice string }](ctx, c, "tm/cm/device?$select=name,selfDevice")
	if err != nil {
		return SyncStatus{}, err
	}
	self := "this device"
	for _, device := range devices {
		if device.SelfDevice == "true" {
			self = device.Name
		}
	}
	var commits Stats
	if err := c.Get(ctx, "tm/cm/device-group/~Common~"+url.PathEscape(status.Group)+"/stats", &commits); err != nil && !Refusal(err) {
		return SyncStatus{}, err
	}
	return status.judged(self, commits.Rows()), nil
}

// judged returns the status of the group itself. commits has each unit's last change and last sync, if the device tells them.
// The words decide less: a device says "possible change conflict" also when one unit alone has changes, and leaves
// a group that is in sync out of the details while another is not.
func (s SyncStatus) judged(self string, commits []map[string]Stats) SyncStatus {
	text, group := strings.Join(s.Details, "\n"), regexp.QuoteMeta(s.Group)
	alike, peersChanged := len(commits) > 1, false
	for _, unit := range commits {
		last := unit["commitIdTime"].Description
		alike = alike && last == commits[0]["commitIdTime"].Description
		if name := unit["device"].Description; path.Base(name) != self && unit["commitIdOriginator"].Description == name && last != unit["lssTime"].Description {
			peersChanged = true
		}
	}
	switch line := regexp.MustCompile(`(?m)^\s*` + group + ` \(([^)]+)\)`).FindStringSubmatch(text); {
	case line != nil:
		s.Status = line[1]
	case s.Status != "Disconnected" && (alike || len(commits) == 0):
		s.Status = "In Sync"
	}
	advised := regexp.MustCompile(`(?m)Synchronize (/Common/)?(this device|` + regexp.QuoteMeta(self) + `) to group ` + group + `\s*$`).MatchString(text)
	// Without the times, a conflict is taken at its word.
	safe := len(commits) > 1 && !peersChanged || len(commits) == 0 && !regexp.MustCompile(`(?im)^\s*`+group+` \(.*conflict`).MatchString(text)
	s.Ahead = s.Status == "Changes Pending" && advised && safe
	return s
}

// SyncTo begins to copy the unit's whole configuration over that of its peers in a device group.
// Call it only if SyncStatus says that the unit is ahead.
func (c *Client) SyncTo(ctx context.Context, group string) error {
	return c.Write(ctx, http.MethodPost, "tm/cm", map[string]string{"command": "run", "utilCmdArgs": "config-sync to-group " + group}, nil)
}
