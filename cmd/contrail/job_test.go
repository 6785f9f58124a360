package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// startJobNode starts a console that responds with a progress line, and then calls finish.
func startJobNode(t *testing.T, finish func(http.ResponseWriter, *http.Request)) string {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.Header.Get("Accept"))
		_, _ = io.WriteString(w, `{"progress":{"done":1,"total":4}}`+"\n")
		w.(http.Flusher).Flush()
		finish(w, r)
	}))
	t.Cleanup(node.Close)
	return node.URL
}

func respondWith(text string) func(http.ResponseWriter, *http.Request) {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

func TestJobsPrintWhatPlainResponsesDo(t *testing.T) {
	keys := filepath.Join(t.TempDir(), "keys.txt")
	if err := os.WriteFile(keys, []byte("k\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const result, pair = `{"stored":3,"text":"\u003cT"}`, "reconcile --topic t --group g"
	released := httptest.NewServer(http.HandlerFunc(respondWith(result)))
	defer released.Close()
	current := startJobNode(t, respondWith(`{"result":`+result+"}\n"))
	failing := startJobNode(t, respondWith(`{"problem":{"title":"T","detail":"D","next":"N","status":503}}`+"\n"))
	dying := startJobNode(t, respondWith(""))
	for _, command := range []string{"review", pair, pair + " --row dead", pair + " --keys " + keys} {
		run := func(server string) (string, error) {
			return runCommand(append(strings.Fields(command), "--output=json", "--server", server)...)
		}
		for _, server := range []string{released.URL, current} {
			if out, err := run(server); err != nil || out != result {
				t.Errorf("%s: got %q, %v", command, out, err)
			}
		}
		if out, err := run(failing); err == nil || err.Error() != "T: D (N)" || out != "" {
			t.Errorf("%s with a problem: got %q, %v", command, out, err)
		}
		if out, err := run(dying); !errors.Is(err, io.EOF) || out != "" {
			t.Errorf("%s without a last line: got %q, %v", command, out, err)
		}
	}
}

func TestJobIsCanceled(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	closed := make(chan string, 2)
	server := startJobNode(t, func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		<-r.Context().Done()
		closed <- r.URL.Query().Get("exhaustive")
	})
	c := rootCommand()
	c.SetArgs([]string{"review", "--exhaustive", "--server", server})
	if err := c.ExecuteContext(ctx); !errors.Is(err, context.Canceled) || <-closed != "1" {
		t.Errorf("got %v, or the review was not exhaustive", err)
	}
	if _, err := runCommand("review", "--timeout=50ms", "--server", server); err == nil || !strings.Contains(err.Error(), "--timeout 50ms") {
		t.Errorf("got %v", err)
	}
}

func TestReviewWithHarmedMessagesIsNotCalledFine(t *testing.T) {
	for result, code := range map[string]string{
		`{"complete":true,"impact":[{"late":1}]}`:    "review-harmed",
		`{"impact":[{"deadLettered":1}]}`:            "review-harmed",
		`{"complete":true,"impact":[{"retried":1}]}`: "review-none",
		`{}`: "review-unknown",
	} {
		out, err := runCommand("review", "--lang=en", "--server", startJobNode(t, respondWith(`{"result":{"review":`+result+"}}\n")))
		if want := findings.Reports.Text(catalog.Locale{}, code, nil); err != nil || strings.Split(out, "\n")[2] != want {
			t.Errorf("%s: got %q, %v; want %q", result, out, err, want)
		}
	}
}
