package manifests

import (
	"bytes"
	"embed"
	"fmt"
	"maps"
	"sync"
	"text/template"

	"sigs.k8s.io/yaml"
)

//go:embed templates
var templates embed.FS

// parsed returns the templates, which are parsed once. With missingkey=error, a missing value is an
// error here, not later in the component that reads the file.
var parsed = sync.OnceValues(func() (*template.Template, error) {
	return template.New("").Option("missingkey=error").ParseFS(templates, "templates/*")
})

// render executes a template.
func render(name string, data any) ([]byte, error) {
	t, err := parsed()
	if err != nil {
		return nil, fmt.Errorf("manifests: %w", err)
	}
	var b bytes.Buffer
	if err := t.ExecuteTemplate(&b, name, data); err != nil {
		return nil, fmt.Errorf("manifests: %w", err)
	}
	return b.Bytes(), nil
}

// unit is the input of the templates for systemd units.
type unit struct {
	Service
	Args []string // the program's flags, quoted for ExecStart=
	// StopSeconds is the unit's TimeoutStopSec.
	StopSeconds int
}

// renderUnit renders the named systemd unit with the flags a and s.ExtraArgs. stop is the stop timeout in seconds.
func renderUnit(name string, s Service, a args, stop int) (File, error) {
	text, err := render(name, unit{s, a.with(s.ExtraArgs).lines(), stop})
	return File{UnitDir + "/" + name, 0o644, text, Restart}, err
}

// configFile renders the YAML configuration of a component: drover's settings (ours), overridden by those of the
// inventory (extra).
func configFile(path string, ours, extra Object) (File, error) {
	text, err := yaml.Marshal(merge(ours, extra))
	if err != nil {
		return File{}, fmt.Errorf("manifests: %s: %w", path, err)
	}
	return File{path, 0o644, append([]byte(notice), text...), Restart}, nil
}

const notice = "# Written by drover from the inventory; changes made here are undone.\n"

// merge merges over into base. Maps are merged recursively, other values are replaced. A nil value
// removes a setting, so that the default of the component applies.
func merge(base, over Object) Object {
	out := maps.Clone(base)
	if out == nil {
		out = Object{}
	}
	for k, v := range over {
		switch v := v.(type) {
		case nil:
			delete(out, k)
		case Object:
			below, _ := out[k].(Object)
			out[k] = merge(below, v)
		default:
			out[k] = v
		}
	}
	return out
}

// collect calls the functions and returns their files, or the first error.
func collect(fs ...func() (File, error)) ([]File, error) {
	out := make([]File, 0, len(fs))
	for _, f := range fs {
		file, err := f()
		if err != nil {
			return nil, err
		}
		out = append(out, file)
	}
	return out, nil
}

// fixed renders a template that takes no input into the file at path. e is what a change of the file requires.
func fixed(template, path string, e Effect) (File, error) {
	text, err := render(template, nil)
	return File{path, 0o644, text, e}, err
}
