package receiver

import (
	"strings"
	"testing"
)

const javaStack = `org.springframework.dao.DataAccessException: cannot save
second line at nothing(really)
	at org.springframework.jdbc.core.JdbcTemplate.update(JdbcTemplate.java:970)
	at com.acme.billing.Store$$SpringCGLIB$$0.save(<generated>)
	at com.acme.billing.Listener.lambda$onMessage$0(Listener.java:30)
	at org.apache.rocketmq.client.impl.consumer.ConsumeMessageConcurrentlyService$ConsumeRequest.run(ConsumeMessageConcurrentlyService.java:411)
	at java.base/java.lang.Thread.run(Thread.java:840)
Caused by: org.h2.jdbc.JdbcSQLException: no column X
	at org.h2.message.DbException.get(DbException.java:223)
	at com.acme.db.Rows.insert(Rows.java:41)
	... 4 more
`

const pythonChain = `Traceback (most recent call last):
  File "/app/rates.py", line 3, in rate
    return rates[currency]
KeyError: 'CHF'

The above exception was the direct cause of the following exception:

Traceback (most recent call last):
  File "/app/main.py", line 9, in handle
    raise Unbillable("cannot bill") from e
Unbillable: cannot bill
`

func TestTheTitleNamesTheRootCause(t *testing.T) {
	for _, c := range []struct{ stack, title, masked string }{
		{javaStack, "JdbcSQLException: no column X", "JdbcSQLException"},
		{"  + Exception Group Traceback (most recent call last):\n  |   File \"/app/w.py\", line 9, in main\n  | ExceptionGroup: unhandled errors\n" +
			"  +-+---------------- 1 ----------------\n    | Traceback (most recent call last):\n    |   File \"/app/a.py\", line 4, in a\n" +
			"    | TimeoutError: timed out\n    +------------------------------------\n", "TimeoutError: timed out", "TimeoutError"},
		{pythonChain, "KeyError: 'CHF'", "KeyError"},
		{"", "Wrapper: cannot save: the disk is full", "Wrapper"},
	} {
		e, _ := (&rawError{kind: "a.Wrapper", message: "cannot save:\n  the disk is full\nmore", stack: c.stack}).finish()
		title := e.Title()
		e.CauseType, _ = e.RootCause()
		if e.Mask(); title != c.title || e.Title() != c.masked {
			t.Errorf("got %q and %q, want %+v", title, e.Title(), c)
		}
	}
}

func TestPlaceIsInTheApplication(t *testing.T) {
	for stack, want := range map[string]string{
		javaStack: "Rows.java:41",
		"goroutine 7 [running]:\ngo.opentelemetry.io/otel/sdk/trace.recordStackTrace()\n\t/m/span.go:527 +0x34\nmain.(*shop).invoice(0xc0001, {0x1, 0x2})\n\t/app/kinds.go:107 +0x1c5\n":                            "kinds.go:107",
		"Traceback (most recent call last):\n  File \"/app/main.py\", line 9, in handle\n    rate()\n  File \"/app/rates.py\", line 3, in rate\n  File \"/v/site-packages/db.py\", line 1, in get\nKeyError: 'CHF'": "rates.py:3",
		"Error: no rate\n    at get (/app/node_modules/db/index.js:1:2)\n    at async handle (/app/main.js:12:5)\n    at node:internal/process:95:5":                                                                "main.js:12",
		"E: no\n\tat com.acme.BizAssert.that(BizAssert.java:3)\n\tat com.acme.Pay.charge(Pay.java:28)":                                                                                                              "Pay.java:28",
		pythonChain: "rates.py:3",
		"Error: failed\n    at handle (/app/main.js:12:5) {\n  [cause]: TypeError: no rate\n      at rate (/app/rates.js:3:1)\n}": "rates.js:3",
		"no frames": "",
	} {
		if e, _ := (&rawError{kind: "E", stack: stack}).finish(); e.Place != want || strings.Contains(e.Stack, "no column") {
			t.Errorf("got %q, want %q, with the stack\n%s", e.Place, want, e.Stack)
		}
	}
}

func TestErrorIDs(t *testing.T) {
	java := func(pairs ...string) rawError {
		return rawError{kind: "a.Failure", message: pairs[1], stack: strings.NewReplacer(pairs...).Replace(javaStack)}
	}
	fromJDK := func(message string) rawError {
		return rawError{kind: "java.lang.IllegalStateException", message: message,
			stack: "\tat java.base/java.util.stream.Collectors.toMap(Collectors.java:1)\n\tat com.acme.A.b(A.java:1)"}
	}
	for _, c := range []struct {
		name string
		a, b rawError
		same bool
	}{
		{"another wrapper's message", java("save", "save"), java("cannot save", "Y"), true},
		{"another library's line", java("223", "223"), java("223", "230"), true},
		{"another check in the method", java("41", "41"), java("41", "57"), false},
		{"another caller of a helper", java("onMessage", "onMessage"), java("onMessage", "refund"), false},
		{"another root message", java("no column", "no column"), java("no column", "no table"), false},
		{"another cause in between", java("X", "X"), java("Caused by:", "Caused by: a.Timeout\n\tat com.acme.A.b(A.java:1)\nCaused by:"), false},
		{"a proxy's number", java("CGLIB$$0", "CGLIB$$0"), java("CGLIB$$0", "CGLIB$$Lambda/0x7f"), true},
		{"a value that Java quotes", fromJDK("Duplicate key size"), fromJDK("Duplicate key color"), true},
		{"another function", java("insert", "insert"), java("insert", "update"), false},
		{"another root cause", java("SQLException", "SQLException"), java("SQLException", "Timeout"), false},
		{"texts with other numbers", rawError{message: `order-17 of "Li" failed`}, rawError{message: `order-9 of "Wu" failed`}, true},
		{"texts with other currencies", rawError{message: "no rate for CHF"}, rawError{message: "no rate for EUR"}, true},
		{"texts with other systems", rawError{message: "cannot reach Redis"}, rawError{message: "cannot reach Kafka"}, false},
		{"texts with other statuses", rawError{message: "status 404"}, rawError{message: "status 503"}, false},
		{"other texts", rawError{message: "no rate"}, rawError{message: "no address"}, false},
		{"other calls", rawError{kind: "HTTP 500", call: "GET /rates"}, rawError{kind: "HTTP 500", call: "GET /tax"}, false},
	} {
		_, a := c.a.finish()
		_, b := c.b.finish()
		if same := a.id() == b.id(); same != c.same {
			t.Errorf("%s: same = %v", c.name, same)
		}
	}
}

func TestTextsAreCleaned(t *testing.T) {
	e, _ := (&rawError{kind: "a\nb", message: "\x1b[2Jx\u202e\n" + strings.Repeat("长", maxTextBytes)}).finish()
	if e.Type != "a b" || !strings.HasPrefix(e.Message, " [2Jx \n长") || !strings.HasSuffix(e.Message, "长…") {
		t.Errorf("%+v", e)
	}
}
