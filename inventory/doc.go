// Package inventory reads drover's inventory, one or more HCL files, into a Cluster. The Cluster is
// typed and validated and has all defaults. It also has the position of every value, so that later
// problems can point to the line in the inventory.
//
// The files, in the order in which a value passes through them:
//
//	load.go        paths -> files -> HCL bodies
//	grammar.go     the blocks and attributes; schema.go has its types
//	variable.go    variables: declared in the files, set from outside
//	local.go       locals, in the order of their references
//	block.go       one HCL block: unknown, missing and duplicate contents
//	row.go         for_each: one block, many machines
//	funcs.go       functions in expressions; expression.go reports errors in them
//	value.go       one attribute to a Go value; network.go, text.go, form.go and
//	               settings.go check its format
//	decode.go      the blocks to the Cluster
//	defaults.go    default values
//	upstream.go    flags and settings of upstream programs
//	validate.go    checks over the whole Cluster
//	partial.go     loading with a missing or replaced file
//	generated.go   files that drover writes
//	show.go        the Cluster back to HCL
//
// Loading does not stop at the first mistake. Each mistake is one diag.Problem with a stable code
// and a fix. Problems that only follow from another one are dropped, such as a "missing" master
// whose file does not parse, or the other rows of a for_each.
//
// # Rows
//
// HCL allows no expression as the label of a block. With for_each, the label is therefore the
// common part of the names, and each machine is called LABEL-KEY unless the attribute name is set:
//
//	kube_node "kube-node" {
//	  for_each = { "1" = "10.90.0.21", "2" = "10.90.0.22" }
//	  name     = "kube-node-${each.key}" # the default
//	  address  = each.value
//	}
//
// for_each takes a map, or a set or list of strings or numbers. An element of a set or list is both
// each.key and each.value.
//
// # Input and output
//
// The package reads the inventory files, the files that file() names, and the environment variables
// DROVER_VAR_NAME and those that env() names. It writes nothing and does not use the network.
package inventory
