package labtest

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/droverctl/drover/cmd/drover-lab/labkit"
)

// operator knows nothing but what drover says. The zero value runs the first command of each fix, and those that
// follow it after the word "then".
type operator struct {
	// supplies gets each first problem with its fix, and does what no command can: room on a disk, a line of the
	// inventory. If it returns true, that was all for this problem. It may be nil.
	supplies func(t *testing.T, problem string) bool
	// chooses picks among the commands that a fix prints, in the order in which to run them. It may be nil.
	chooses func(problem string, commands []string) []string
	// fills has what stands for a word in capitals, such as FILE.
	fills map[string]string
}

// settleLimit is how long the effects of a fault may outlast its repair: a Node's conditions, pods, BGP sessions.
const settleLimit = 90 * time.Second

// follow does what the first problem of status says, until status and check are 0 and requests are served. It fails if
// all is well at the start, if a command fails, and if a fix comes again after it was followed. It returns the commands.
func (c *cluster) follow(t *testing.T, o operator) (ran []string) {
	t.Helper()
	problems := c.problems(t)
	if len(problems) == 0 {
		t.Fatal("status says that all is well")
	}
	for followed := []string{}; len(problems) > 0; {
		t.Logf("status:\n  %s", strings.Join(problems, "\n  "))
		if len(followed) == 10 {
			t.Fatal("the advice does not end")
		}
		first := problems[0]
		followed = append(followed, gist(first))
		if o.supplies == nil || !o.supplies(t, first) {
			for _, command := range o.commands(t, first) {
				c.runAsPrinted(t, o, first, command)
				ran = append(ran, command)
			}
		}
		labkit.Await(t, settleLimit, "the advice to have an effect", func() error {
			if problems = c.problems(t); len(problems) > 0 && slices.Contains(followed, gist(problems[0])) {
				time.Sleep(2 * time.Second) // status would take the processors from what it waits for
				return errors.New(strings.Join(problems, "\n"))
			}
			return nil
		})
	}
	c.tells(t, "check", 0)
	c.login(t)
	c.serve(t)
	soon(c.clientsReachPods)(t)
	return ran
}

// problems runs status, and returns its problems with their fixes, the worst first.
func (c *cluster) problems(t *testing.T) []string {
	t.Helper()
	r := c.drover(t, "status", "-o", "json")
	var status struct{ Problems []string }
	if err := json.Unmarshal([]byte(r.Stdout), &status); err != nil || (r.Code == 0) != (len(status.Problems) == 0) {
		t.Fatalf("%v: %s", err, r)
	}
	return status.Problems
}

// gist is a problem without the numbers and journal lines that change while it lasts.
func gist(problem string) string {
	head, _, _ := strings.Cut(problem, "\n")
	_, fix, _ := strings.Cut(problem, "fix: ")
	return regexp.MustCompile(`[^-\d]\d+`).ReplaceAllString(head+fix, "")
}

// commands returns what the operator runs for a problem. Commands that only show something are left out.
func (o operator) commands(t *testing.T, problem string) []string {
	t.Helper()
	_, fix, _ := strings.Cut(problem, "fix: ")
	changes := regexp.MustCompile(`^(sudo |drover (apply|reset|node |etcd |certs \w|lock break))`)
	var printed, chosen []string
	for _, m := range regexp.MustCompile("([^`]*)`([^`]*)`").FindAllStringSubmatch(fix, -1) {
		if !changes.MatchString(m[2]) {
			continue
		}
		if len(printed) == 0 || len(chosen) == len(printed) && strings.Contains(strings.ToLower(m[1]), "then") {
			chosen = append(chosen, m[2])
		}
		printed = append(printed, m[2])
	}
	if o.chooses != nil {
		chosen = o.chooses(problem, slices.Clone(printed))
	}
	for _, command := range chosen {
		if !slices.Contains(printed, command) {
			t.Fatalf("drover did not say `%s`: %s", command, problem)
		}
	}
	return chosen
}

// runAsPrinted runs a command of drover's and approves its plan, or runs one with sudo on the first host that the
// problem names.
func (c *cluster) runAsPrinted(t *testing.T, o operator, problem, command string) {
	t.Helper()
	for word, value := range o.fills {
		command = strings.ReplaceAll(command, word, value)
	}
	args, own := strings.CutPrefix(command, "drover ")
	if !own {
		host := regexp.MustCompile(`kube-(master|node)-\d+`).FindString(problem)
		t.Logf("%s$ %s\n%s", host, command, c.SSH(t, host, command))
		return
	}
	words := strings.Fields(args)
	help := c.drover(t, append(slices.Clone(words), "--help")...).Stdout
	for flag, answer := range map[string]string{"--auto-approve": "true", "--confirm": c.Name} {
		if strings.Contains(help, "  "+flag+" ") {
			words = append(words, flag+"="+answer)
		}
	}
	r := c.drover(t, words...)
	if r.Code != 0 {
		t.Fatalf("the advice fails: %s", r)
	}
	t.Logf("$ %s\n%s", command, lastLine(r.Stdout))
}
