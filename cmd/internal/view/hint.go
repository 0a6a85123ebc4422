package view

import "strings"

// withInventoryFlags adds this invocation's inventory flags (v.Repeat, such as "-i prod1") to the drover commands
// that a text suggests, so that a copied command works on the same cluster. It skips help commands, and commands
// that already have -i.
func (v View) withInventoryFlags(text string) string {
	const begin = "`drover "
	if v.Repeat == "" || !strings.Contains(text, begin) {
		return text
	}
	parts := strings.Split(text, begin)
	for i, part := range parts[1:] {
		command, _, _ := strings.Cut(part, "`")
		verb, _, _ := strings.Cut(command, " ")
		if verb != "help" && !strings.Contains(command, "--help") && !strings.Contains(" "+command, " -i ") {
			parts[i+1] = v.Repeat + " " + part
		}
	}
	return strings.Join(parts, begin)
}
