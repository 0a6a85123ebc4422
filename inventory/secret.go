package inventory

import (
	"crypto/subtle"
	"fmt"
	"io"
	"reflect"
	"slices"
)

// redacted is the placeholder that is printed instead of a secret.
const redacted = "(sensitive)"

// Secret is a string that is never printed by accident: every way to print or encode it gives a
// placeholder. The text is behind a pointer because fmt cannot call methods on unexported fields
// and would print the text from there.
type Secret struct{ text *string }

// NewSecret returns a Secret with this text.
func NewSecret(text string) Secret { return Secret{&text} }

// Reveal returns the text.
func (s Secret) Reveal() string {
	if s.text == nil {
		return ""
	}
	return *s.text
}

// IsSet reports whether there is a text.
func (s Secret) IsSet() bool { return s.text != nil }

// Equal compares two secrets in constant time.
func (s Secret) Equal(o Secret) bool {
	return s.IsSet() == o.IsSet() && subtle.ConstantTimeCompare([]byte(s.Reveal()), []byte(o.Reveal())) == 1
}

func (s Secret) String() string {
	if s.text == nil {
		return ""
	}
	return redacted
}

// GoString hides the text from %#v.
func (s Secret) GoString() string { return fmt.Sprintf("inventory.Secret(%q)", s.String()) }

// Format prints the placeholder for every verb. Without it, %x and %d would bypass String.
func (s Secret) Format(f fmt.State, verb rune) {
	if verb == 'v' && f.Flag('#') {
		io.WriteString(f, s.GoString())
		return
	}
	io.WriteString(f, s.String())
}

// MarshalText hides the text from JSON map keys and other text encodings.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// MarshalJSON returns null if there is no secret, otherwise the placeholder.
func (s Secret) MarshalJSON() ([]byte, error) {
	if s.text == nil {
		return []byte("null"), nil
	}
	return []byte(`"` + redacted + `"`), nil
}

// Secrets returns the texts of all secrets in the inventory, so that they can be removed from
// output.
func (c *Cluster) Secrets() []string {
	var out []string
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		if s, ok := reflect.TypeAssert[Secret](v); ok {
			if s.IsSet() {
				out = append(out, s.Reveal())
			}
			return
		}
		switch v.Kind() {
		case reflect.Pointer, reflect.Interface:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Struct:
			for i := range v.NumField() {
				if v.Type().Field(i).IsExported() {
					walk(v.Field(i))
				}
			}
		case reflect.Slice, reflect.Array:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.Map:
			for _, key := range v.MapKeys() {
				walk(v.MapIndex(key))
			}
		}
	}
	walk(reflect.ValueOf(c))
	logins := []Access{c.Artifacts.MirrorAccess()}
	for _, r := range c.Registries {
		logins = append(logins, r.Access)
	}
	for _, a := range logins {
		if a.Password.IsSet() { // as it is sent, and a server may repeat it
			out = append(out, a.encoded())
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
