package plan

// Details help an operator to decide whether to approve a pending change. They are only displayed: they affect
// neither what is done nor [Drift], the comparison of a saved plan with the current one.
type Details struct {
	// Diff has the changed lines of a file. Each begins with "- " (removed), "+ " (added) or two spaces
	// (context). Possible secrets are masked and control characters escaped.
	Diff []string `json:"diff,omitempty"`
	// Interrupts describes what the change disrupts, such as "all BGP sessions of f5-a".
	Interrupts string `json:"interrupts,omitempty"`
}
