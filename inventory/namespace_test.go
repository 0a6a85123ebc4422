package inventory

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// An empty list and 0 say something, and differ from silence.
func TestWhatIsWrittenForServicesIsKept(t *testing.T) {
	text, err := os.ReadFile("testdata/broken/services@outside.hcl")
	if err != nil {
		t.Fatal(err)
	}
	for line, beside := range map[string]string{
		"keep_client_addresses = []": "partition =", `keep_client_addresses = ["198.51.100.0/24"]`: "partition =",
		"max_addresses = 0": `addresses = ["192.0.2.58`, `member_networks = ["10.1.0.0/24"]`: `addresses = ["192.0.2.58`,
	} {
		const name = "testdata/broken/any.hcl"
		edited := strings.NewReplacer(beside, line+"\n"+beside, "2.61", "2.59").Replace(string(text))
		c, problems := Options{Instead: map[string][]byte{name: []byte(edited)}}.Load(name)
		if c == nil {
			t.Fatal(problems)
		}
		if shown := regexp.MustCompile(" +").ReplaceAllString(string(c.HCL()), " "); !strings.Contains(shown, line) {
			t.Errorf("%s is not in:\n%s", line, shown)
		}
	}
}
