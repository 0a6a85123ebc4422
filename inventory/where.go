package inventory

import (
	"fmt"

	"github.com/droverctl/drover/inventory/diag"
)

// Where holds the source positions of an HCL block of the inventory and of its values, so that a diagnostic can
// point at them. The positions are stored beside the values, not around them, so that code which only needs values
// stays simple.
type Where struct {
	Block diag.Range // the block's header; without the block, the header of the cluster block
	// Attrs has the position of each value that the inventory sets. Keys look like "address", "masters[1]" or
	// "labels.tier"; "name" is the block's label.
	Attrs map[string]diag.Range
}

// At returns the position of an attribute's value. For a default, it is the position of the block.
func (w Where) At(attr string) diag.Range {
	if r, ok := w.Attrs[attr]; ok {
		return r
	}
	return w.Block
}

// AtElement returns the position of one element of a list.
func (w Where) AtElement(attr string, i int) diag.Range {
	if r, ok := w.Attrs[element(attr, i)]; ok {
		return r
	}
	return w.At(attr)
}

// AtKey returns the position of one value in a map.
func (w Where) AtKey(attr, key string) diag.Range {
	if r, ok := w.Attrs[member(attr, key)]; ok {
		return r
	}
	return w.At(attr)
}

// Written reports whether the inventory sets the attribute. Otherwise it has its default.
func (w Where) Written(attr string) bool {
	_, ok := w.Attrs[attr]
	return ok
}

// element and member return the keys in Where.Attrs of a list element and of a map value.
func element(attr string, i int) string { return fmt.Sprintf("%s[%d]", attr, i) }
func member(attr, key string) string    { return attr + "." + key }
