// Package calicotest provides Calico's release manifest to tests.
package calicotest

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// Manifest reads Calico's release manifest from testdata. It searches upwards for the module
// root, because a binary built with -trimpath does not know its source directory.
func Manifest(tb testing.TB) []byte {
	tb.Helper()
	top, err := os.Getwd()
	if err != nil {
		tb.Fatal(err)
	}
	for dir := top; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			top = dir
			break
		}
	}
	file, err := os.Open(filepath.Join(top, "provision/internal/kubernetes/calico/testdata/calico-v3.30.1.yaml.gz"))
	if err != nil {
		tb.Fatal(err)
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil {
		tb.Fatal(err)
	}
	content, err := io.ReadAll(unzipped)
	if err != nil {
		tb.Fatal(err)
	}
	return content
}
