package inventory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/tryfunc"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"
)

// This file has the functions that expressions in an inventory can call, such as file() and cidrhost().

// mark is a label on a cty value. Every value that is computed from it has the label too.
type mark string

// sensitive marks a secret value. Only attributes that hold passwords accept such a value.
const sensitive mark = "sensitive"

// scope is what an expression can refer to: functions, and the variables var, local and each. Each
// file has its own because functions resolve paths relative to the file.
type scope struct {
	eval   *hcl.EvalContext
	dir    string // base of relative paths
	broken bool   // the file does not parse, so parts of it are missing
}

func newScope(dir string, broken bool) scope {
	return scope{&hcl.EvalContext{Functions: functions(dir)}, dir, broken}
}

func functions(dir string) map[string]function.Function {
	return map[string]function.Function{
		"file":         fileFunc(dir),
		"env":          envFunc(),
		"sensitive":    sensitiveFunc(),
		"nonsensitive": nonsensitiveFunc(),
		"cidrhost":     cidrHostFunc(),
		"cidrsubnet":   cidrSubnetFunc(),
		"format":       formatFunc(),
		"concat":       stdlib.ConcatFunc,
		"distinct":     stdlib.DistinctFunc,
		"flatten":      stdlib.FlattenFunc,
		"join":         stdlib.JoinFunc,
		"keys":         stdlib.KeysFunc,
		"length":       stdlib.LengthFunc,
		"lookup":       stdlib.LookupFunc,
		"lower":        stdlib.LowerFunc,
		"merge":        stdlib.MergeFunc,
		"range":        stdlib.RangeFunc,
		"replace":      stdlib.ReplaceFunc,
		"sort":         stdlib.SortFunc,
		"split":        stdlib.SplitFunc,
		"try":          tryfunc.TryFunc,
		"toset":        stdlib.MakeToFunc(cty.Set(cty.DynamicPseudoType)),
		"tonumber":     stdlib.MakeToFunc(cty.Number),
		"tostring":     stdlib.MakeToFunc(cty.String),
		"trimspace":    stdlib.TrimSpaceFunc,
		"upper":        stdlib.UpperFunc,
		"values":       stdlib.ValuesFunc,
	}
}

// functionFix returns what to do when a function fails, or "".
func functionFix(name string) string {
	switch name {
	case "file":
		return "correct the path (relative to the inventory file's own directory), or let this user read the file"
	case "env":
		return "set the variable before running drover"
	case "tonumber":
		return "give it a string of digits"
	case "cidrhost":
		return `write cidrhost("10.90.0.0/24", 11)`
	case "cidrsubnet":
		return `write cidrsubnet("10.100.0.0/16", 2, 1)`
	}
	return ""
}

// stringFunc returns an HCL function from one string to a string.
func stringFunc(param string, impl func(string) (cty.Value, error)) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: param, Type: cty.String}},
		Type:   function.StaticReturnType(cty.String),
		Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return impl(args[0].AsString()) },
	})
}

// fileFunc implements file(), which reads a file relative to dir. The content may be a password, so it is
// sensitive.
func fileFunc(dir string) function.Function {
	return stringFunc("path", func(path string) (cty.Value, error) {
		if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		b, err := readFile(path)
		if err != nil {
			return cty.UnknownVal(cty.String), err
		}
		return cty.StringVal(string(b)).Mark(sensitive), nil
	})
}

// envFunc implements env(), which reads an environment variable. The value may be a password, so it is sensitive.
func envFunc() function.Function {
	return stringFunc("name", func(name string) (cty.Value, error) {
		v, ok := os.LookupEnv(name)
		if !ok {
			return cty.UnknownVal(cty.String), fmt.Errorf("the environment variable %s is not set", name)
		}
		return cty.StringVal(v).Mark(sensitive), nil
	})
}

func sensitiveFunc() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowMarked: true}},
		Type:   func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
		Impl:   func(args []cty.Value, _ cty.Type) (cty.Value, error) { return args[0].Mark(sensitive), nil },
	})
}

func nonsensitiveFunc() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{{Name: "value", Type: cty.DynamicPseudoType, AllowMarked: true}},
		Type:   func(args []cty.Value) (cty.Type, error) { return args[0].Type(), nil },
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			v, _ := args[0].UnmarkDeep()
			return v, nil
		},
	})
}

// hugeWidth matches a format verb with a width or precision of four or more digits.
var hugeWidth = regexp.MustCompile(`%[^a-zA-Z%]*[0-9]{4}`)

// formatFunc is the standard format function with a limit on field widths: a huge width could exhaust memory.
func formatFunc() function.Function {
	return function.New(&function.Spec{
		Params:   []function.Parameter{{Name: "format", Type: cty.String}},
		VarParam: &function.Parameter{Name: "args", Type: cty.DynamicPseudoType, AllowNull: true, AllowDynamicType: true},
		Type:     function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if hugeWidth.MatchString(args[0].AsString()) {
				return cty.UnknownVal(cty.String), errors.New("a width of 1000 or more")
			}
			return stdlib.Format(args[0], args[1:]...)
		},
	})
}

// cidrHostFunc implements cidrhost, which returns the n-th address of a network. A negative n counts from the
// end.
func cidrHostFunc() function.Function {
	return networkFunc([]string{"number"}, func(network netip.Prefix, n []int64) (string, error) {
		size := int64(1) << (32 - network.Bits())
		number := n[0]
		if number < 0 {
			number += size
		}
		if number < 0 || number >= size {
			return "", fmt.Errorf("%s has no address number %d", network, n[0])
		}
		return offset(network.Addr(), number).String(), nil
	})
}

// cidrSubnetFunc returns a subnet of a network: newbits is added to the prefix length, number
// selects the subnet.
func cidrSubnetFunc() function.Function {
	return networkFunc([]string{"newbits", "number"}, func(network netip.Prefix, n []int64) (string, error) {
		if n[0] < 0 || n[0] > int64(32-network.Bits()) {
			return "", fmt.Errorf("%s cannot be extended by %d bits", network, n[0])
		}
		bits := int64(network.Bits()) + n[0]
		if n[1] < 0 || n[1] >= 1<<n[0] {
			return "", fmt.Errorf("%s has no subnet number %d of /%d", network, n[1], bits)
		}
		return netip.PrefixFrom(offset(network.Addr(), n[1]<<(32-bits)), int(bits)).String(), nil
	})
}

// networkFunc returns an HCL function that takes an IPv4 network, followed by a whole number for each name in
// params.
func networkFunc(params []string, impl func(netip.Prefix, []int64) (string, error)) function.Function {
	spec := &function.Spec{
		Params: []function.Parameter{{Name: "network", Type: cty.String}},
		Type:   function.StaticReturnType(cty.String),
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			unknown := cty.UnknownVal(cty.String)
			network, err := netip.ParsePrefix(args[0].AsString())
			if err != nil || !network.Addr().Is4() {
				return unknown, fmt.Errorf("%q is not an IPv4 network", args[0].AsString())
			}
			var n []int64
			for i, a := range args[1:] {
				v, accuracy := a.AsBigFloat().Int64()
				if accuracy != 0 {
					return unknown, fmt.Errorf("%s must be a whole number", params[i])
				}
				n = append(n, v)
			}
			s, err := impl(network.Masked(), n)
			if err != nil {
				return unknown, err
			}
			return cty.StringVal(s), nil
		},
	}
	for _, p := range params {
		spec.Params = append(spec.Params, function.Parameter{Name: p, Type: cty.Number})
	}
	return function.New(spec)
}

// offset returns the IPv4 address n after a. The result must stay within the address space.
func offset(a netip.Addr, n int64) netip.Addr {
	b := a.As4()
	binary.BigEndian.PutUint32(b[:], uint32(int64(binary.BigEndian.Uint32(b[:]))+n))
	return netip.AddrFrom4(b)
}
