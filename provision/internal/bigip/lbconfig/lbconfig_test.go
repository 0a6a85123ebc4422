package lbconfig

import (
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	const good = `{"clusterID":"one","default":true,"members":"pods","devices":[{"name":"f5-a",` +
		`"units":[{"name":"f5-a","url":"https://f5-a","user":"drover","password":"hunter2"}],` +
		`"partition":"k8s","ranges":[{"first":"192.0.2.1","last":"192.0.2.9"}]}]}`
	c, err := Parse([]byte(strings.Replace(good, "{", `{"newer":1,`, 1)))
	if again, _ := c.Marshal(); err != nil || string(again) != good {
		t.Errorf("got %s, %v", again, err)
	}
	for from, to := range map[string]string{
		`"one"`: `""`, `"pods"`: `"racks"`, `"k8s"`: `""`, "192.0.2.9": "192.0.2.0", "192.0.2.1": "hunter2",
	} {
		if _, err := Parse([]byte(strings.Replace(good, from, to, 1))); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("with %s: %v", to, err)
		}
	}
}
