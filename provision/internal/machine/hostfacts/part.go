package hostfacts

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
	storageScript host.Code
	//go:embed system.sh
	systemScript host.Code
	//go:embed part.sh
	partScript host.Code
)

// Part is a script that prints some sections of the survey, for another script to run in a subshell.
type Part host.Code

// StoragePart reads Facts.Storage.
func StoragePart() Part {
	return Part(host.Header("vitals", [][2]string{{"marker", marker}, {"changing", ""}}...) + storageScript + partScript)
}

// ChangingPart reads what is quick to read and can change on a running host: storage, swap, SELinux, the version of
// cgroups, addresses, the clock, and which of files are missing.
func ChangingPart(files []string) Part {
	header := host.Header("vitals", [][2]string{{"marker", marker}, {"changing", "yes"}, {"files", strings.Join(files, " ")}}...)
	return Part(header + storageScript + systemScript + partScript)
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
