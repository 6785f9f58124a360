package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

func runCommand(args ...string) (string, error) {
	c, out := rootCommand(), &bytes.Buffer{}
	c.SetOut(out)
	c.SetArgs(args)
	err := connect.WithNextStep(c.ExecuteC())
	return out.String(), err
}

// TestMessageCommands runs the message commands against a fake console. Control characters in
// messages must be escaped.
func TestMessageCommands(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/api/v1/messages":
			fmt.Fprintf(w, `{"answer":"found","messages":[{"id":"A1","topic":%q,"tag":"evil\u001b[2J","keys":["k"]}],"next":"c7"}`,
				r.URL.Query().Get("topic")+r.URL.Query().Get("trace"))
		case "/api/v1/messages/none":
			fmt.Fprint(w, `{"life":{"answer":"nothing","reason":"nowhere"}}`)
		case "/api/v1/messages/A1":
			fmt.Fprint(w, `{"life":{"answer":"found","traceId":"4bf9","messages":[{"id":"A1","topic":"orders","producerGroup":"pg","appendedMicros":5000000,"traceIn":"4bf9"}],
				"deliveries":[{"topic":"orders","group":"billing","from":0,"to":1,"sentMicros":6500000}],
				"settlements":[{"topic":"orders","outcome":"acknowledged","group":"billing","to":1,"atMicros":7000000}],"steps":[{"name":"send-back","atMicros":6000000}]},"verdicts":[{"group":"billing","state":"waiting","ahead":7}],"stepsExpected":4,"stepsRecorded":3,"traceUrl":"https://t/4bf9"}`)
		default:
			w.WriteHeader(400)
			fmt.Fprint(w, `{"title":"id is not valid","detail":"id \"x\"","next":"correct id"}`)
		}
	}))
	defer s.Close()
	out, err := runCommand("message", "search", "--topic", "orders", "--server", s.URL)
	if err != nil || !strings.Contains(out, "orders") || !strings.Contains(out, `"evil\x1b[2J"`) ||
		strings.Contains(out, "\x1b") || !strings.Contains(out, "--before c7") {
		t.Fatalf("search: %v\n%s", err, out)
	}
	out, err = runCommand("message", "search", "--trace", "4bf9", "--server", s.URL)
	if err != nil || !strings.Contains(out, "4bf9") {
		t.Fatalf("search by trace: %v\n%s", err, out)
	}
	_, err = runCommand("message", "search", "order-1", "--server", s.URL)
	if err == nil || !strings.Contains(err.Error(), `pass "order-1" with a flag: --key`) {
		t.Fatalf("search for a bare word: %v", err)
	}
	out, err = runCommand("message", "show", "A1", "--server", s.URL)
	if err != nil || !strings.Contains(out, "billing") || !strings.Contains(out, "7 ahead") ||
		!strings.Contains(out, "3 of 4 steps") ||
		!inOrder(out, "4bf9", "from the sender", "https://t/4bf9", "stored", "send-back", "acknowledged") {
		t.Fatalf("show: %v\n%s", err, out)
	}
	out, err = runCommand("message", "show", "A1", "--server", s.URL, "--output", "json")
	if err != nil || !json.Valid([]byte(out)) {
		t.Fatalf("json: %v\n%s", err, out)
	}
	for _, args := range [][]string{{"message", "show", "x"}, {"message", "show", "none"}, {"message", "show", "none"},
		{"message", "search", "--from", "yesterday"}, {"message", "show", "A1", "--output", "xml"}} {
		_, err = runCommand(append(args, "--server", s.URL)...)
		if err == nil {
			t.Errorf("%v succeeded, want an error", args)
		} else {
			t.Log(err)
		}
	}
}

func inOrder(text string, parts ...string) bool {
	for _, p := range parts {
		_, rest, ok := strings.Cut(text, p)
		if !ok {
			return false
		}
		text = rest
	}
	return true
}
