package inventory

import (
	"errors"
	"regexp"
	"strings"

	"github.com/droverctl/drover/inventory/diag"
)

// ParseFingerprint returns the fingerprint of a certificate as "sha256:" and 64 hexadecimal digits in lower case. It also
// takes the digits as `openssl x509 -fingerprint -sha256` prints them.
func ParseFingerprint(text string) (string, error) {
	digits := strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "sha256:"), ":", "")
	if !regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString(digits) {
		return "", errors.New("it is not sha256: and 64 hexadecimal digits")
	}
	return "sha256:" + digits, nil
}

func decodeFingerprint(b *block, name string, dst *string) {
	if !b.text(name, dst) {
		return
	}
	var err error
	if *dst, err = ParseFingerprint(*dst); err != nil {
		b.d.report(diag.Problem{
			Code: CodeCertificate, At: b.where.At(name).Ptr(), Summary: name + ": " + err.Error(), Fix: "copy the line CA that `drover backup` prints",
		})
	}
}
