package capacity

import "slices"

// Worsened returns the checks that do not pass after a change and are worse than before it.
// A check is worse if it is new, if its status is more severe, or if its status is the same and its weight (a
// measure of severity) has grown by more than its slack (a tolerance).
func Worsened(before, after []Check) []Check {
	was := map[string]Check{}
	for _, c := range before {
		was[c.key()] = c
	}
	return slices.DeleteFunc(slices.Clone(after), func(c Check) bool {
		b, made := was[c.key()] // made: the check existed before
		// as: the status is no more severe than before. The function returns true for the checks to drop.
		as := made && (b.Status == Fail || b.Status == c.Status)
		return c.Status == Pass || as && (b.Status != c.Status || c.weight <= b.weight+c.slack)
	})
}

// Is reports whether two checks have the same ID and subject.
func (c Check) Is(o Check) bool { return c.key() == o.key() }

func (c Check) key() string { return c.ID + "\x00" + c.Subject }
