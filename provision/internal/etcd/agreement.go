package etcd

import (
	"fmt"
	"slices"
	"strings"
)

// Agreement says whether the members hold the same data. The zero value means that they were not compared.
type Agreement struct {
	// Sides are the groups of members with the same data. If all agree, there is one.
	Sides []Side
	// Skipped names the members that were not asked: those that do not answer, and learners, which tell no hash.
	Skipped []string
	// Err says why members that answer could not be compared.
	Err error
}

// Side is a group of members with the same data.
type Side struct {
	Members  []string
	Revision int64 // 0 if unknown
	Keys     int64 // counted only if members differ; 0 if unknown
	Serves   bool  // its members answer reads through the quorum
}

func (s Side) String() string {
	names := strings.Join(s.Members, ", ")
	switch {
	case s.Revision == 0:
		return names + " (out of service)"
	case s.Keys == 0:
		return fmt.Sprintf("%s (revision %d)", names, s.Revision)
	}
	return fmt.Sprintf("%s (revision %d, %d keys)", names, s.Revision, s.Keys)
}

// Differs reports whether members are known to hold different data.
func (a Agreement) Differs() bool { return len(a.Sides) > 1 }

// InDoubt reports whether members differ, or some that answer could not be compared.
func (a Agreement) InDoubt() bool { return a.Differs() || a.Err != nil }

// Confirms reports whether these members are known to hold the same data, and no other is known to differ.
func (a Agreement) Confirms(names []string) bool {
	other := func(name string) bool { return !slices.Contains(a.SideOf(names[0]), name) }
	return !a.Differs() && !slices.ContainsFunc(names, other)
}

// SideOf returns a member and those that are known to have its data.
func (a Agreement) SideOf(name string) []string {
	for _, s := range a.Sides {
		if slices.Contains(s.Members, name) {
			return s.Members
		}
	}
	return []string{name}
}

// Apart returns the agreement in which a skipped member is a side of its own.
func (a Agreement) Apart(name string) Agreement {
	if i := slices.Index(a.Skipped, name); i >= 0 {
		a.Skipped = slices.Delete(slices.Clone(a.Skipped), i, i+1)
		a.Sides = append(slices.Clip(a.Sides), Side{Members: []string{name}})
	}
	return a
}

// String says on one line what was found, and what was not compared. It is empty for a cluster of one.
func (a Agreement) String() string {
	var parts, sides []string
	for _, s := range a.Sides {
		sides = append(sides, s.String())
	}
	if a.Differs() {
		parts = append(parts, "etcd's members hold different data: "+strings.Join(sides, " against "))
	} else if len(a.Sides) == 1 && len(a.Sides[0].Members) > 1 {
		parts = append(parts, fmt.Sprintf("%d members hold the same data", len(a.Sides[0].Members)))
	}
	if len(a.Skipped) > 0 {
		parts = append(parts, "not compared: "+strings.Join(a.Skipped, ", "))
	}
	if a.Err != nil {
		parts = append(parts, "whether all of etcd's members agree is not known: "+strings.ReplaceAll(a.Err.Error(), "\n", "; "))
	}
	return strings.Join(parts, "; ")
}
