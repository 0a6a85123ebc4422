package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
	"github.com/droverctl/drover/provision/internal/core/versions"
	"github.com/droverctl/drover/provision/internal/kubernetes/kube"
	"github.com/droverctl/drover/provision/listing"
)

// Trial is what the programs of one version are asked.
type Trial struct {
	Version string
	// Dir holds the programs, as PROGRAM/VERSION/PROGRAM.
	Dir  string
	Uses []Use
	// Objects are those in API versions that may go.
	Objects []kube.Prerelease
}

// Run returns each setting and each kind of object that does not survive the change of the version. An error means that
// this is not known.
func (t Trial) Run(ctx context.Context, master Runner) (diag.Problems, error) {
	var uses []use
	seen := map[use]bool{}
	for _, u := range t.Uses {
		for _, one := range u.uses() {
			if !seen[one] {
				seen[one], uses = true, append(uses, one)
			}
		}
	}
	asked, err := t.unlisted(ctx, master, uses)
	if err != nil {
		return nil, err
	}
	for _, o := range t.Objects {
		asked = append(asked, servedAs(o.GroupVersion))
		for _, other := range o.Others {
			asked = append(asked, servedAs(other))
		}
	}
	files, err := t.files()
	if err != nil {
		return nil, err
	}
	for _, program := range []string{"kubelet", "kube-proxy"} {
		if files[program+".json"] != "" {
			asked = append(asked, setting{program: program, kind: field}.control())
		}
	}
	refusals, err := t.refusals(ctx, master, files, asked)
	if err != nil {
		return nil, err
	}
	var problems diag.Problems
	for _, u := range slices.Concat(uses, t.unknownFields(refusals)) {
		if said := refusals[u.setting]; len(said) > 0 || u.kind == field {
			problems = append(problems, t.problem(u, strings.Join(said, " ")))
		}
	}
	problems = append(problems, t.objects(refusals)...)
	problems = append(problems, t.meanings()...)
	problems.Sort()
	return problems, nil
}

func (t Trial) path(program string) string { return path.Join(t.Dir, program, t.Version, program) }

// unlisted returns the settings that a program has to be started with. Those are all but the flags in its --help. It
// leaves out hidden flags, so the others are not known to be gone.
func (t Trial) unlisted(ctx context.Context, master Runner, uses []use) (settings []setting, _ error) {
	helps := map[string]*question{}
	var questions []*question
	for _, u := range uses {
		if helps[u.program] == nil {
			helps[u.program] = &question{argv: []string{t.path(u.program), "--help"}, pattern: `^ {2,6}(-[a-zA-Z], )?--[a-z0-9_-]+`}
			questions = append(questions, helps[u.program])
		}
	}
	if err := ask(ctx, master, nil, questions); err != nil {
		return nil, err
	}
	for _, u := range uses {
		listed := func(line string) bool { return strings.HasSuffix(" "+line, " --"+u.name) }
		// etcd's help is written by hand, and lists flags that it no longer has.
		if u.kind != flag || u.program == "etcd" || !slices.ContainsFunc(helps[u.program].matches, listed) {
			settings = append(settings, u.setting)
		}
	}
	return settings, nil
}

// files returns what the programs read: a key, and for each program the configurations of all hosts in one.
func (t Trial) files() (map[string]string, error) {
	configs := map[string]map[string]any{}
	for _, u := range t.Uses {
		if u.Config != nil && configs[u.Program] == nil {
			configs[u.Program] = map[string]any{setting{kind: field}.control().name: true}
		}
		merge(configs[u.Program], u.Config)
	}
	key, err := throwawayKey()
	files := map[string]string{"key": key}
	for program, config := range configs {
		delete(config, "featureGates") // each is asked for by itself
		text, jsonErr := json.Marshal(config)
		files[program+".json"], err = string(text)+"\n", cmp.Or(err, jsonErr)
	}
	return files, err
}

// refusals starts the programs with each setting, and returns what they say against it.
func (t Trial) refusals(ctx context.Context, master Runner, files map[string]string, asked []setting) (map[setting][]string, error) {
	of := map[setting]*question{}
	var questions []*question
	for _, s := range asked {
		for _, s := range []setting{s.control(), s} {
			if of[s] == nil {
				of[s] = s.question(t.path(s.program))
				questions = append(questions, of[s])
			}
		}
	}
	if err := ask(ctx, master, files, questions); err != nil {
		return nil, err
	}
	refusals := map[setting][]string{}
	for _, s := range asked {
		if control := of[s.control()]; len(control.matches) == 0 {
			return nil, fmt.Errorf("%s %s does not tell which %ss it takes. It said: %s", s.program, t.Version, s.kind, cmp.Or(control.last, "nothing"))
		}
		refusals[s] = of[s].matches
	}
	return refusals, nil
}

// unknownFields returns the uses of the fields that a program has called unknown.
func (t Trial) unknownFields(refusals map[setting][]string) (all []use) {
	for _, u := range t.Uses {
		for _, said := range refusals[setting{program: u.Program, kind: field}.control()] {
			name := strings.TrimPrefix(said, `unknown field \"`)
			top := name[:strings.IndexAny(name+".", ".[")]
			if one := (use{setting{u.Program, field, name, ""}, u.at("config", top)}); u.has(name) && !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	return all
}

// problem describes a setting that a program has refused with these words.
func (t Trial) problem(u use, said string) diag.Problem {
	p := diag.Problem{
		Code: "upgrade-setting", At: u.at.Ptr(),
		Summary: fmt.Sprintf("%s %s has no %s %q", u.program, t.Version, u.kind, u.name), Fix: inventory.Instead(u.program, t.Version, u.name),
	}
	switch value, locked := strings.CutPrefix(said, "locked to "); {
	case u.at == diag.Range{}:
		p.At, p.Summary, p.Fix = nil, p.Summary+", which drover sets", "use a drover that supports this version: see `drover version`"
	case locked:
		value, _, _ = strings.Cut(value, " ")
		p.Summary = fmt.Sprintf("%s %s refuses %s", u.program, t.Version, u.entry)
		p.Fix = fmt.Sprintf("remove it: %s is always %s now, so make sure that nothing depends on the other value", u.name, value)
	case p.Fix != "":
	case u.kind == gate:
		p.Fix = "remove it: nothing replaces a gate; its feature is always on now, or was withdrawn"
	default:
		p.Fix = "remove it: the changelog of " + t.Version + " says whether something replaces it"
	}
	return p
}

// servedAs returns the setting that has an API server serve a GROUP/VERSION.
func servedAs(groupVersion string) setting {
	return setting{versions.APIServer, api, groupVersion, groupVersion + "=true"}
}

// objects returns a problem for each resource whose API version goes. It is a warning if another version serves the objects.
func (t Trial) objects(refusals map[setting][]string) (problems diag.Problems) {
	gone := func(groupVersion string) bool { return len(refusals[servedAs(groupVersion)]) > 0 }
	for _, o := range t.Objects {
		if !gone(o.GroupVersion) && (o.GoneIn == "" || versions.Compare(o.GoneIn+".0", t.Version) > 0) {
			continue
		}
		p := diag.Problem{
			Code:    "upgrade-objects",
			Summary: fmt.Sprintf("Kubernetes %s does not serve %s %s: %s", t.Version, o.GroupVersion, o.Kind, listing.Short(o.Names, 20)),
			Fix:     "save and delete these objects while that version is still served",
		}
		if stay := slices.DeleteFunc(slices.Clone(o.Others), gone); len(stay) > 0 {
			p.Severity, p.Fix = diag.Warning, "the objects stay; change their manifests and clients to "+cmp.Or(o.Instead, stay[0])
		} else if o.Instead != "" {
			p.Fix += "; afterwards use " + o.Instead
		} else if instead := inventory.Instead(versions.APIServer, t.Version, o.GroupVersion); instead != "" {
			p.Fix += "; afterwards " + instead
		}
		problems = append(problems, p)
	}
	return problems
}

// meanings warns of settings that a version takes with another meaning, which no program can tell. Source: the changelog
// of Kubernetes 1.37.
func (t Trial) meanings() (problems diag.Problems) {
	seen := map[diag.Range]bool{}
	for _, u := range t.Uses {
		at := u.at("config", "eventRecordQPS")
		if versions.Minor(t.Version) == "1.37" && fmt.Sprint(u.Config["eventRecordQPS"]) == "0" && !seen[at] {
			seen[at] = true
			problems = append(problems, diag.Problem{
				Code: "upgrade-setting", Severity: diag.Warning, At: &at,
				Summary: "for kubelet " + t.Version + ", eventRecordQPS = 0 means no limit", Fix: "write 50 to keep the limit",
			})
		}
	}
	return problems
}
