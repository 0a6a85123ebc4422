package trust

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/droverctl/drover/provision/internal/pki"
)

// Seal returns the checksum file that marks a master's trust bundle (the cluster's CAs and shared keys) as
// complete. It lists the digests of the bundle's files and is written last. Checking that the files exist
// would not be enough: two interrupted runs can leave a mix of two bundles. The name ends in .drover
// because drover's initial scan of a host returns the content of such files.
func Seal() pki.File {
	return pki.File{Path: path.Join(pki.Dir, "bundle.drover"), Mode: 0o600, Owner: "root:root"}
}

// seal computes the content of the seal file.
func (b *Bundle) seal() {
	var text strings.Builder
	for _, f := range Files() {
		fmt.Fprintf(&text, "%s %s\n", b.Digest(f.Path), f.Path)
	}
	b.shared[Seal().Path] = []byte(text.String() + b.records())
}

// changing starts the seal while a rotation writes its next stage. Such a seal lists no digests.
const changing = "changing\n"

func unsealed(seal string) bool { return seal == "" || strings.HasPrefix(seal, changing) }

// ErrUnsealed means that a master has no seal file: its bundle is incomplete, or is being changed by a rotation.
var ErrUnsealed = errors.New("it has no " + Seal().Path)

// CheckSeal verifies a master's files against the content of its seal file. digest returns a file's digest, or "" if the file is
// missing.
func CheckSeal(seal string, digest func(path string) string) error {
	if unsealed(seal) {
		return ErrUnsealed
	}
	if _, err := ParseRotations(seal); err != nil {
		return err
	}
	sums := parseSeal(seal)
	for _, f := range Files() {
		switch have := digest(f.Path); {
		case have == "":
			return fmt.Errorf("it has no %s", f.Path)
		case have != sums[f.Path]:
			return fmt.Errorf("its %s is not the one that %s lists", f.Path, Seal().Path)
		}
	}
	return nil
}

// parseSeal parses a seal file into digests by path.
func parseSeal(seal string) map[string]string {
	sums := map[string]string{}
	for line := range strings.Lines(seal) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		sums[file] = sum
	}
	return sums
}
