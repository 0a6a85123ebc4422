package plan

// Details help an operator to approve a pending change. They affect neither what is done nor [Drift].
type Details struct {
	// Diff has the changed lines of a file. Each begins with "- " (removed), "+ " (added) or two spaces
	// (context). Possible secrets are masked and control characters escaped.
	Diff []string `json:"diff,omitempty"`
	// Interrupts describes what the change disrupts, such as "all BGP sessions of f5-a".
	Interrupts string `json:"interrupts,omitempty"`
}
