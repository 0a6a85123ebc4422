package survey

import (
	_ "embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/droverctl/drover/provision/host"
)

var (
	//go:embed storage.sh
	storageScript string
	//go:embed system.sh
	systemScript string
)

// Part is shell code that prints some sections of the survey, for another script to include.
type Part string

// StoragePart reads Facts.Storage.
func StoragePart() Part { return part("") }

// ChangingPart reads what is quick to read and can change on a running host: storage, swap, SELinux, the version of
// cgroups, addresses, the clock, and which of files are missing.
func ChangingPart(files []string) Part {
	return part(host.Variables([2]string{"files", strings.Join(files, " ")}) + systemScript + `system
section addresses; ip -4 -o addr show && section networkend
section begin; date +%s.%N
`)
}

func part(more string) Part {
	return Part("( set +e; marker='" + marker + "'\n" + storageScript + "storage\n" + more + "section end ) </dev/null 2>/dev/null")
}

// ParsePart parses the output of a Part; facts that it does not read are zero. sent and received are the local times
// before and after the script ran. It fails if the output is incomplete, or tells of no disk.
func ParsePart(text string, sent, received time.Time) (*Facts, error) {
	out, err := host.ParseOutput(marker, text)
	if err != nil {
		return nil, err
	}
	var p parser
	for _, s := range out.Sections {
		if err := p.section(s.Name, s.Body); err != nil {
			return nil, fmt.Errorf("section %s: %w", s.Name, err)
		}
	}
	if len(p.Disks) == 0 {
		return nil, errors.New("df tells of no file system")
	}
	if !p.begin.IsZero() {
		p.Clock = clock(sent, p.begin, p.begin, received)
	}
	return &p.Facts, nil
}
