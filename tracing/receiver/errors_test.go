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

func TestPlaceIsInTheApplication(t *testing.T) {
	for stack, want := range map[string]string{
		javaStack: "Rows.java:41",
		"goroutine 7 [running]:\ngo.opentelemetry.io/otel/sdk/trace.recordStackTrace()\n\t/m/span.go:527 +0x34\nmain.(*shop).invoice(0xc0001, {0x1, 0x2})\n\t/app/kinds.go:107 +0x1c5\n":                            "kinds.go:107",
		"Traceback (most recent call last):\n  File \"/app/main.py\", line 9, in handle\n    rate()\n  File \"/app/rates.py\", line 3, in rate\n  File \"/v/site-packages/db.py\", line 1, in get\nKeyError: 'CHF'": "rates.py:3",
		"Error: no rate\n    at get (/app/node_modules/db/index.js:1:2)\n    at async handle (/app/main.js:12:5)\n    at node:internal/process:95:5":                                                                "main.js:12",
		"no frames": "",
	} {
		if e := (&rawError{kind: "E", stack: stack}).finish(); e.Place != want || strings.Contains(e.Stack, "no column") {
			t.Errorf("got %q, want %q, with the stack\n%s", e.Place, want, e.Stack)
		}
	}
}

func TestErrorIDs(t *testing.T) {
	java := func(pairs ...string) rawError {
		return rawError{kind: "a.Failure", message: pairs[1], stack: strings.NewReplacer(pairs...).Replace(javaStack)}
	}
	for _, c := range []struct {
		name string
		a, b rawError
		same bool
	}{
		{"another message", java("X", "X"), java("X", "Y"), true},
		{"another version's line", java("41", "41"), java("41", "57"), true},
		{"another function", java("insert", "insert"), java("insert", "update"), false},
		{"another root cause", java("SQLException", "SQLException"), java("SQLException", "Timeout"), false},
		{"texts with other numbers", rawError{message: `order-17 of "Li" failed`}, rawError{message: `order-9 of "Wu" failed`}, true},
		{"other texts", rawError{message: "no rate"}, rawError{message: "no address"}, false},
		{"other calls", rawError{kind: "HTTP 500", call: "GET /rates"}, rawError{kind: "HTTP 500", call: "GET /tax"}, false},
	} {
		if same := c.a.finish().ID == c.b.finish().ID; same != c.same {
			t.Errorf("%s: same = %v", c.name, same)
		}
	}
}

func TestTextsAreCleaned(t *testing.T) {
	e := (&rawError{kind: "a\nb", message: "\x1b[2Jx\u202e\n" + strings.Repeat("长", maxTextBytes)}).finish()
	if e.Type != "a b" || !strings.HasPrefix(e.Message, " [2Jx \n长") || !strings.HasSuffix(e.Message, "长…") {
		t.Errorf("%+v", e)
	}
}
