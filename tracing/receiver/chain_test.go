package receiver

import (
	"os"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// finishJava reads an exception as Java prints it.
func finishJava(stack string) (trail.HandlerError, string) {
	head, _, _ := strings.Cut(stack, "\n\tat ")
	kind, message, _ := strings.Cut(head, ": ")
	e, f := (&rawError{kind: kind, message: message, stack: stack}).finish()
	return e, f.id()
}

// The file has four bugs behind a CGLIB proxy and reflection, as Java 17 prints them with Spring 6.1, MyBatis 3.5, H2 2.2 and Feign 13.
// Each is thrown as it is, inside three wrappers, and through a CompletableFuture.
func TestStacksOfRealLibraries(t *testing.T) {
	text, err := os.ReadFile("testdata/java-stacks.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]struct{ place, title string }{
		"jdbc":       {"Store.java:7", "JdbcSQLDataException: Value too long"},
		"mybatis":    {"Store.java:8", "JdbcSQLDataException: Value too long"},
		"feign":      {"Store.java:9", "FeignException$ServiceUnavailable: [503"},
		"suppressed": {"Store.java:12", "NullPointerException"},
	}
	ids, distinct := map[string]string{}, map[string]bool{}
	for _, one := range strings.Split(string(text), "== ")[1:] {
		name, stack, _ := strings.Cut(one, "\n")
		bug, _, _ := strings.Cut(name, " ")
		e, id := finishJava(stack)
		if w := want[bug]; e.Place != w.place || !strings.HasPrefix(e.Title(), w.title) || !strings.Contains(e.Stack, w.place) ||
			strings.Contains(e.Title(), "failed") {
			t.Errorf("%s: got %q at %s, want %+v, with the stack\n%s", name, e.Title(), e.Place, w, e.Stack)
		}
		ids[name], distinct[id] = id, true
	}
	for bug := range want {
		if plain := ids[bug+" plain"]; plain == "" || plain != ids[bug+" wrapped"] {
			t.Errorf("wrappers change the ID of %s: %v", bug, ids)
		}
	}
	if len(distinct) != 2*len(want) { // the asynchronous call is another path through the application
		t.Errorf("IDs: %v", ids)
	}
}

func TestAQuotedStackIsNotACause(t *testing.T) {
	message := "500: a.Remote: down\n\tat com.acme.remote.Api.get(Api.java:5)\nCaused by: a.Deep: disk\n\tat com.acme.remote.Db.get(Db.java:6)"
	e, _ := (&rawError{kind: "a.Call", message: message, stack: "a.Call: " + message + "\n\tat com.acme.Pay.charge(Pay.java:28)"}).finish()
	if got := e.Title() + " " + e.Place; got != "Call: 500: a.Remote: down Pay.java:28" {
		t.Errorf("got %q", got)
	}
}

func TestABugInAnExceptBlockIsItsOwnError(t *testing.T) {
	const handled = "Traceback (most recent call last):\n  File \"/app/a.py\", line 3, in rate\n    return cache[c]\nKeyError: 'CHF'\n\n" +
		"During handling of the above exception, another exception occurred:\n\nTraceback (most recent call last):\n  File \"/app/a.py\", line 5, in rate\n"
	for statement, want := range map[string]string{"raise Failed('no')": "KeyError: 'CHF' a.py:3", "return load(c) / 0": "Failed: no a.py:5"} {
		e, _ := (&rawError{kind: "Failed", message: "no", stack: handled + "    " + statement + "\nFailed: no\n"}).finish()
		if got := e.Title() + " " + e.Place; got != want {
			t.Errorf("%s: got %q, want %q", statement, got, want)
		}
	}
}

// Users keep IDs in tickets and scripts. These are the fingerprints that 0.6.0 computed.
func TestReleasedIDs(t *testing.T) {
	for message, want := range map[string]string{"no rate for CHF": "de969970dabe7e7d", "用户余额不足": "3cd82b8a4217e579",
		"商品【苹果】库存不足，订单号：17": "12174733d5b28054", "订单状态不正确": "35fa4c0b64a6b313"} {
		if _, id := finishJava("a.E: " + message + "\n\tat com.acme.A.b(A.java:1)\n\tat com.acme.A.c(A.java:9)"); id != want {
			t.Errorf("%s: got %s, want %s", message, id, want)
		}
	}
}
