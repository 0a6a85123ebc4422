package trust

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/internal/pki"
)

// Kind is a group of keys that is rotated together.
type Kind string

// The kinds, as the command line names them.
const (
	Encryption     Kind = "encryption"
	ServiceAccount Kind = "service-account"
	CA             Kind = "ca"
)

// Kinds returns all kinds.
func Kinds() []Kind { return []Kind{Encryption, ServiceAccount, CA} }

// Noun returns the name of the keys for a message.
func (k Kind) Noun() string {
	return map[Kind]string{Encryption: "the key that encrypts Secrets", ServiceAccount: "the service account key", CA: "the CAs"}[k]
}

// Stage is how far a rotation has come. Hosts in one stage work with hosts in the next. So a stage may be written as
// soon as all hosts run with the one before it, and any run may then bring it to them in any order.
type Stage string

// The stages. Kind.Stages has their order.
const (
	Prepared Stage = "prepared" // the masters have the new key, and nothing uses it
	Trusted  Stage = "trusted"  // both keys are accepted, and the old one signs or encrypts
	Waiting  Stage = "waiting"  // all hosts have run with the stage before since Progress.Since; what is older has to end
	Active   Stage = "active"   // both keys are accepted, and the new one signs or encrypts
	Dropped  Stage = "dropped"  // only the new key is accepted
	Done     Stage = "done"     // all hosts run without the old key
)

// Stages returns the stages of a rotation, in order. The CAs wait before the new ones sign, because clients have to
// learn of them first. The other keys wait before the old one is dropped.
func (k Kind) Stages() []Stage {
	if k == CA {
		return []Stage{Prepared, Trusted, Waiting, Active, Dropped, Done}
	}
	return []Stage{Trusted, Active, Waiting, Dropped, Done}
}

// Progress is the state of the latest rotation of a kind. It is zero for keys that were never rotated.
type Progress struct {
	Number int // 1 for the first rotation
	Stage  Stage
	Since  time.Time // when the stage began, by the clock of an API server
}

// UnderWay reports whether a rotation has begun and not ended.
func (p Progress) UnderWay() bool { return p.Number > 0 && p.Stage != Done }

// Next returns the number and stage that follow p. After Done, that is the start of another rotation.
func (k Kind) Next(p Progress) Progress {
	stages := k.Stages()
	if !p.UnderWay() {
		return Progress{Number: p.Number + 1, Stage: stages[0]}
	}
	return Progress{Number: p.Number, Stage: stages[slices.Index(stages, p.Stage)+1]}
}

// passed counts the stages of all rotations up to p: all of them, and those that programs must restart for.
func (k Kind) passed(p Progress) (all, restarts int) {
	for at := (Progress{}); at.Number != p.Number || at.Stage != p.Stage; all++ {
		if at = k.Next(at); at.Stage == Trusted || at.Stage == Active || at.Stage == Dropped {
			restarts++
		}
	}
	return all, restarts
}

// part is a key that is rotated. Its secret file holds all that there is to know, and is replaced in one step. Its
// public file, if it has one, follows from the secret one.
type part struct {
	kind           Kind
	secret, public pki.File
	commonName     string // of a CA
}

func parts() []part {
	all := []part{{kind: Encryption, secret: pki.EncryptionFile()}, {kind: ServiceAccount, secret: pki.ServiceAccountKey(), public: pki.ServiceAccountPub()}}
	for _, ca := range pki.CAs() {
		all = append(all, part{CA, ca.Key, ca.Cert, ca.CommonName})
	}
	return all
}

// recordPrefix starts the line with a part's Progress, which ends its secret file and is repeated in the seal. PEM and
// YAML ignore it.
const recordPrefix = "# drover rotation "

func (p part) record(at Progress) string {
	return fmt.Sprintf("%s%s %d %s %s\n", recordPrefix, p.secret.Path, at.Number, at.Stage, at.Since.UTC().Format(time.RFC3339))
}

// mostRotations limits the number in a record, which passed counts up to.
const mostRotations = 100_000

// progress returns the part's Progress from a text that may have its record.
func (p part) progress(text string) (Progress, error) {
	_, rest, found := strings.Cut(text, recordPrefix+p.secret.Path+" ")
	if !found {
		return Progress{}, nil
	}
	var at Progress
	var since string
	_, err := fmt.Sscanf(rest, "%d %s %s", &at.Number, &at.Stage, &since)
	if err == nil {
		at.Since, err = time.Parse(time.RFC3339, since)
	}
	if err != nil || at.Number < 1 || at.Number > mostRotations || !slices.Contains(p.kind.Stages(), at.Stage) {
		return Progress{}, fmt.Errorf("the record of the rotation of %s is damaged, or is from a newer drover", p.secret.Path)
	}
	return at, nil
}

// Rotations holds the Progress of each rotated key, by the path of its secret file.
type Rotations map[string]Progress

// ParseRotations returns the rotations that a seal records.
func ParseRotations(seal string) (Rotations, error) {
	all := Rotations{}
	for _, p := range parts() {
		at, err := p.progress(seal)
		if err != nil {
			return nil, err
		}
		if at.Number > 0 {
			all[p.secret.Path] = at
		}
	}
	return all, nil
}

// Of returns the Progress of a kind. After an interrupted write the CAs can differ: then it is that of the one behind.
func (r Rotations) Of(kind Kind) Progress {
	var all []Progress
	for _, p := range parts() {
		if p.kind == kind {
			all = append(all, r[p.secret.Path])
		}
	}
	return slices.MinFunc(all, func(a, b Progress) int {
		x, _ := kind.passed(a)
		y, _ := kind.passed(b)
		return x - y
	})
}

// Version counts how often a rotation has changed what programs read from a file of the bundle.
func (r Rotations) Version(path string) int {
	if len(r) == 0 {
		return 0
	}
	for _, p := range parts() {
		if path == p.secret.Path || path == p.public.Path {
			_, restarts := p.kind.passed(r[p.secret.Path])
			return restarts
		}
	}
	return 0
}

// Generation orders the bundles of one cluster by their seals: the later one has the greater number. A master on which
// a stage is being written comes after those in the old stage, and before those in the new one.
func Generation(seal string) int {
	n := 0
	for _, p := range parts() {
		at, _ := p.progress(seal) // CheckSeal reports a damaged record
		all, _ := p.kind.passed(at)
		n += 2 * all
	}
	if strings.HasPrefix(seal, changing) {
		n++
	}
	return n
}
