package plan

import (
	"fmt"
	"strings"
)

// participles maps each action to its past participle, for messages such as "was to be created".
var participles = map[Action]string{Create: "created", Update: "updated", Restart: "restarted", Delete: "deleted", Look: "checked"}

// Drift describes how the current plan differs from a saved one. It returns nil if both make the same changes.
// It ignores the Reason and Details fields, and resources that neither plan changes.
func Drift(saved, now Plan) ([]string, error) {
	now, err := asSaved(now)
	if err != nil {
		return nil, err
	}
	var out []string
	add := func(format string, args ...any) { out = append(out, Printable(fmt.Sprintf(format, args...))) }
	switch {
	case saved.Standing != now.Standing: // the cluster's phase: new, beginning or existing
		add("the cluster: was %s, and is %s now", saved.Standing, now.Standing)
	case saved.UID != now.UID:
		add("the cluster: was %s, and is %s now: another of the same name", saved.UID, now.UID)
	}
	was, is := byID(saved), byID(now)
	for _, w := range saved.Pending() {
		i, there := is[w.ID]
		switch words := changeDrift(w, i); {
		case !there:
			add("%s: was to be %s, and is not asked for now: it is no longer in the inventory, or its host is unreachable", w.ID, participles[w.Action])
		case i.Action == NoOp:
			add("%s: was to be %s, and is as wanted now", w.ID, participles[w.Action])
		case len(words) > 0:
			add("%s: %s", w.ID, strings.Join(words, "; "))
		}
	}
	for _, i := range now.Pending() {
		switch w, there := was[i.ID]; {
		case !there:
			add("%s: was not asked for, and is to be %s now: %s", i.ID, participles[i.Action], i.Reason)
		case w.Action == NoOp:
			add("%s: was as wanted, and is to be %s now: %s", i.ID, participles[i.Action], i.Reason)
		}
	}
	return out, nil
}

// asSaved returns a plan as it would be after saving and loading it. Hosts may return invalid UTF-8, which JSON
// does not preserve, so a fresh plan could otherwise differ from its own saved copy.
func asSaved(p Plan) (Plan, error) {
	text, err := p.Encode()
	if err != nil {
		return Plan{}, err
	}
	return Decode(text)
}

func byID(p Plan) map[ID]Change {
	m := make(map[ID]Change, len(p.Changes))
	for _, c := range p.Changes {
		m[c.ID] = c
	}
	return m
}

// changeDrift describes how a resource's change in the saved plan (was) differs from that in the current one (is).
func changeDrift(was, is Change) []string {
	var words []string
	if was.Action != is.Action {
		words = append(words, fmt.Sprintf("was to be %s, and is to be %s now", participles[was.Action], participles[is.Action]))
	}
	if !was.Want.Equal(is.Want) {
		words = append(words, "is wanted otherwise: "+stateDrift(was.Want, is.Want))
	}
	if was.Content != is.Content {
		words = append(words, "is wanted with another content")
	}
	// A condition is only waited for, and its observed state varies over time, so that is not drift.
	if !is.Condition && !was.Before.Equal(is.Before) {
		words = append(words, "was changed meanwhile: "+stateDrift(was.Before, is.Before))
	}
	return words
}

// stateDrift describes how a state has changed.
func stateDrift(was, is State) string {
	switch {
	case was == nil:
		return "it was absent, and is there"
	case is == nil:
		return "it was there, and is absent"
	case was.IsUnknown():
		return "it could not be seen yet, and is there"
	case is.IsUnknown():
		return "it was there, and cannot be seen"
	}
	var words []string
	for _, key := range differingKeys(was, is) {
		words = append(words, key+": "+transition(key, was, is))
	}
	return strings.Join(words, ", ")
}
