package components

import (
	"os"
	"regexp"
	"testing"
)

// The demo runs an image that labs serve.
func TestDemoNamesAnImageThatIsServed(t *testing.T) {
	script, err := os.ReadFile("../../../../../examples/lab/demo.sh")
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`--image (\S+)`).FindSubmatch(script)
	if want := "registry.k8s.io/e2e-test-images/agnhost:" + agnhostTag; got == nil || string(got[1]) != want {
		t.Errorf("it names %q, want %s", got, want)
	}
}
