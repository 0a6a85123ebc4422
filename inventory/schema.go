package inventory

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
)

// The types of the grammar in grammar.go.

// blockSpec describes a kind of block of the inventory: its attributes and its nested blocks.
type blockSpec struct {
	kind    string // the block's type, such as "cluster"; empty for the top level of a file
	help    string // one or two sentences for the reference
	named   bool   // has one label: its name
	label   string // an example name
	several bool   // may occur more than once
	free    bool   // may have attributes of any name
	attrs   []attrSpec
	blocks  []blockSpec
}

// attrSpec describes an attribute of a block.
type attrSpec struct {
	name     string
	example  string // a value in HCL; also shown in the advice of error messages
	required bool
	secret   bool // may have a sensitive value, and is never shown

	// The remaining fields are for the reference documentation, which a test generates and checks against the
	// loader.

	help string // one or two sentences
	// unset says what applies without the attribute, if the loader has no default value for it.
	unset string
	// with is another line of HCL that the example needs in order to be valid.
	with string
	// fixed means that the value cannot be changed once the cluster exists.
	fixed bool
	// restarts lists the services that restart after a change, in alphabetical order. A test compares the list
	// with the resources that drover derives from an inventory.
	restarts string
}

// sample returns an example line with the attribute.
func (a attrSpec) sample() string { return a.name + " = " + a.example }

// hcl returns the grammar in HCL's form. It does not mark required attributes: block.missing
// reports them with an example.
func (s blockSpec) hcl() *hcl.BodySchema {
	schema := &hcl.BodySchema{}
	for _, a := range s.attrs {
		schema.Attributes = append(schema.Attributes, hcl.AttributeSchema{Name: a.name})
	}
	for _, b := range s.blocks {
		header := hcl.BlockHeaderSchema{Type: b.kind}
		if b.named {
			header.LabelNames = []string{"name"}
		}
		schema.Blocks = append(schema.Blocks, header)
	}
	return schema
}

func (s blockSpec) attr(name string) (attrSpec, bool) {
	if s.free {
		return attrSpec{name: name, example: "VALUE"}, true
	}
	i := slices.IndexFunc(s.attrs, func(a attrSpec) bool { return a.name == name })
	if i < 0 {
		return attrSpec{}, false
	}
	return s.attrs[i], true
}

// mustAttr returns an attribute that the block is known to have.
func (s blockSpec) mustAttr(name string) attrSpec {
	a, _ := s.attr(name)
	return a
}

func (s blockSpec) block(kind string) (blockSpec, bool) {
	i := slices.IndexFunc(s.blocks, func(b blockSpec) bool { return b.kind == kind })
	if i < 0 {
		return blockSpec{}, false
	}
	return s.blocks[i], true
}

func (s blockSpec) attrNames() []string {
	names := make([]string, len(s.attrs))
	for i, a := range s.attrs {
		names[i] = a.name
	}
	return names
}

func (s blockSpec) blockNames() []string {
	names := make([]string, len(s.blocks))
	for i, b := range s.blocks {
		names[i] = b.kind
	}
	return names
}

// header returns how a block of this kind begins.
func (s blockSpec) header() string {
	if s.named {
		return s.kind + ` "NAME"`
	}
	return s.kind
}
