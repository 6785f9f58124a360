package starts

import (
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestDescribeChanges(t *testing.T) {
	before := lastStart{Settings: map[string]string{"log.keepFor": "72h", "log.ack": "page-cache",
		"access.secret": "(not shown)"}}
	now := lastStart{Settings: map[string]string{"log.keepFor": "24h", "log.maxMessage": "8MiB",
		"access.secret": "(not shown)"}}
	before.Version, now.Version = "1.0", "1.1"
	want := "version 1.1 (was 1.0), log.ack the default (was page-cache), log.keepFor 24h (was 72h), log.maxMessage 8MiB (was the default)"
	if got := now.describeChanges(&before); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := now.describeChanges(&now); got != "" {
		t.Errorf("got %q for identical settings, want no changes", got)
	}
}

// A configuration that an earlier release has run with must still start, even if an added broker group sorts first in it.
func TestMayHaveRunWith(t *testing.T) {
	dir := t.TempDir()
	if MayHaveRunWith(dir, "archive") {
		t.Error("true for a node that has never started")
	}
	for recorded, want := range map[string]bool{"": true, "archive": true, "broker-a": false} {
		if err := statefile.Write(vfs.OS{}, filepath.Join(dir, startedFile), lastStart{MetaGroup: recorded}); err != nil {
			t.Fatal(err)
		}
		if got := MayHaveRunWith(dir, "archive"); got != want {
			t.Errorf("after a start with %q: got %v", recorded, got)
		}
	}
}
