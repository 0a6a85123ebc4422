package view

import (
	"embed"
	"strings"
)

// schemas holds the JSON schemas of the -o json outputs, each named after its command.
//
//go:embed *.schema.json
var schemas embed.FS

// Schema prints the JSON schema of a command's output. command is its full name, such as "bgp status".
func (v View) Schema(command string) error {
	text, err := schemas.ReadFile(strings.ReplaceAll(command, " ", "-") + ".schema.json")
	if err != nil {
		return err
	}
	return v.Line(strings.TrimRight(string(text), "\n"))
}
