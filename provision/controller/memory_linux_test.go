package controller

import (
	"testing"

	"github.com/prometheus/procfs"
)

func TestCodeIsReleased(t *testing.T) {
	resident := func() uint64 { return must(must(procfs.Self()).NewStatus()).RssFile }
	before := resident()
	if err := releaseCode(); err != nil {
		t.Fatal(err)
	}
	if after := resident(); after >= before {
		t.Errorf("%d bytes of files are resident, and were %d", after, before)
	}
}
