package dlq

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/ui/api"
)

func TestExport(t *testing.T) {
	console := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Trailer", api.TruncatedTrailer)
		_, _ = io.WriteString(w, r.URL.RawQuery)
		switch r.URL.Path {
		case "/api/v1/dead-letters/huge/export":
			w.Header().Set(api.TruncatedTrailer, "too+many")
		case "/api/v1/dead-letters/broken/export":
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	}))
	defer console.Close()
	const query = "bodies=1&format=csv&from=1795528982000000"
	for group, want := range map[string]struct{ file, err string }{
		"billing": {query, ""}, "huge": {query, "incomplete: too many"}, "broken": {"earlier export", "unexpected EOF"},
	} {
		file := filepath.Join(t.TempDir(), "out.CSV")
		if err := os.WriteFile(file, []byte("earlier export"), 0o600); err != nil {
			t.Fatal(err)
		}
		c := &cobra.Command{}
		connect.Define(c)
		c.AddCommand(exportCommand())
		c.SilenceUsage, c.SilenceErrors = true, true
		c.SetArgs([]string{"export", group, "--server", console.URL, "--file", file, "--from", "2026-11-24T14:03:02Z"})
		err := c.Execute()
		got, _ := os.ReadFile(file)
		if string(got) != want.file || (err == nil) != (want.err == "") ||
			err != nil && !strings.Contains(err.Error(), want.err) {
			t.Errorf("%s: got %q, %v; want %+v", group, got, err, want)
		}
	}
}
