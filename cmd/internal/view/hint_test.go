package view

import "testing"

// A command that a message names is about the inventory that this call was given.
func TestHintsRepeatTheInventory(t *testing.T) {
	v := View{Repeat: "-i prod1"}
	for text, want := range map[string]string{
		"run `drover apply`, then `drover status`": "run `drover -i prod1 apply`, then `drover -i prod1 status`",
		"see `drover help start`":                  "see `drover help start`",
		"see `drover apply --help`":                "see `drover apply --help`",
		"run `drover -i prod2 apply`":              "run `drover -i prod2 apply`",
		"no command":                               "no command",
	} {
		if got := v.withInventoryFlags(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := (View{}).withInventoryFlags(text); got != text {
			t.Errorf("without a flag: %q", got)
		}
	}
}
