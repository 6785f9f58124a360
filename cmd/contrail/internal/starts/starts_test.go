package starts

import (
	"testing"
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
