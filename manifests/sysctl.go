package manifests

import "strings"

// ParseSysctls returns the kernel settings of a file in the format of sysctl.d(5), by their keys with dots. The words of a
// value are separated by one space. A dash before a key marks it as optional. A key that repeats has its last value.
func ParseSysctls(text string) (values map[string]string, optional map[string]bool) {
	values, optional = map[string]string{}, map[string]bool{}
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if !ok || strings.HasPrefix(key, "#") || strings.HasPrefix(key, ";") {
			continue
		}
		key, dash := strings.CutPrefix(key, "-")
		key = strings.ReplaceAll(strings.TrimSpace(key), "/", ".")
		values[key], optional[key] = strings.Join(strings.Fields(value), " "), dash
	}
	return values, optional
}
