package fromhosts

import (
	"bytes"
	_ "embed"
	"net/netip"
	"text/template"

	"github.com/droverctl/drover/inventory"
)

//go:embed inventory.tmpl
var layout string

// page is the data for inventory.tmpl, the template from which an initial inventory file is rendered.
type page struct {
	Cluster              string
	Masters              []string
	PodCIDR, ServiceCIDR netip.Prefix
	SSH                  inventory.SSH // the settings common to all hosts
	Hosts                []row
	Notes                []string // automatic choices that the operator should review
}

// text renders the inventory file and formats it.
func (p page) text() ([]byte, error) {
	t, err := template.New("inventory").Funcs(template.FuncMap{"quote": inventory.Quote}).Parse(layout)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := t.Execute(&b, p); err != nil {
		return nil, err
	}
	return inventory.Layout(b.Bytes()), nil
}
