package cli

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

func TestProgressReplacesItsLine(t *testing.T) {
	var screen strings.Builder
	for _, p := range []*api.JobProgress{{Waiting: true}, {}, {Done: 1, Total: 4}, nil} {
		showProgress(&screen, catalog.Locale{}, p)
	}
	lines := strings.Split(screen.String(), "\r\x1b[K")
	if len(lines) != 5 || lines[1] == lines[2] || !strings.Contains(lines[3], "25%") || lines[4] != "" {
		t.Errorf("got %q", lines)
	}
}
