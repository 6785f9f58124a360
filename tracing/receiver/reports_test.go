package receiver

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	testTrace    = "000102030405060708090a0b0c0d0e0f"
	listenerCall = "\n\tat org.apache.rocketmq.client.impl.consumer.ConsumeMessageConcurrentlyService$ConsumeRequest.run(C.java:1)"
)

func idOf(n int) string { return fmt.Sprintf("AB%030X", n) }

func attributesJSON(pairs ...string) string {
	var all []string
	for pair := range slices.Chunk(pairs, 2) {
		all = append(all, fmt.Sprintf(`{"key":%q,"value":{"stringValue":%q}}`, pair[0], pair[1]))
	}
	return `"attributes":[` + strings.Join(all, ",") + "]"
}

// postSpan sends a consumer's span. more has further fields, and ends with a comma.
func postSpan(r *Receiver, id, parent int, more string, pairs ...string) {
	post(r, "/v1/traces", fmt.Appendf(nil, `{"resourceSpans":[{"scopeSpans":[{"spans":[{"traceId":%q,"spanId":"%016x","parentSpanId":"%016x","kind":5,%s%s}]}]}]}`,
		testTrace, id, parent, more, attributesJSON(append(pairs, "messaging.system", "rocketmq")...)))
}

func postException(r *Receiver, span, flags int, body, message, stack string) {
	post(r, "/v1/logs", fmt.Appendf(nil, `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"traceId":%q,"spanId":"%016x","flags":%d,"severityNumber":13,`+
		`"body":{"stringValue":%q},%s}]}]}]}`, testTrace, span, flags, body,
		attributesJSON("exception.type", "a.Failure", "exception.message", message, "exception.stacktrace", stack)))
}

// errorsAfter does the receiver's work as of a later time, and returns the errors of the messages with the numbers up to n.
func errorsAfter(t *testing.T, r *Receiver, store *clickhouse.Store, wait time.Duration, n int) map[int]string {
	r.o.Find, r.o.Topics = store.AttemptsWith, store.TopicsOf
	for range 2 {
		r.seal()
		r.write(t.Context(), r.queues[0], store)
		must(t, r.adopt(t.Context(), time.Now().Add(wait), true))
		must(t, r.storeMentions(t.Context(), time.Now().Add(wait)))
	}
	got := map[int]string{}
	for i := range n {
		found, err := store.Read(trail.Everything).Attempts(t.Context(), []string{idOf(i + 1)})
		must(t, err)
		for _, a := range found[idOf(i+1)] {
			for _, e := range a.Errors {
				got[i+1] += e.Message
			}
		}
	}
	return got
}

func TestABatchsErrorBelongsToEachMessage(t *testing.T) {
	store := storeWith(t, "orders", idOf(1), idOf(2), idOf(3), idOf(4), idOf(5))
	r := newReceiver(1<<20, store)
	process := []string{"messaging.operation", "process", "messaging.destination.name", "orders"}
	for n := 1; n <= 2; n++ {
		postSpan(r, n, 10, "", append(process, "messaging.message.id", idOf(n))...)
	}
	postException(r, 10, 1, "indexing failed", "of the parent", javaStack)
	postSpan(r, 10, 0, "", "messaging.operation", "receive")

	links := fmt.Sprintf(`"links":[{%s},{%s}],`, attributesJSON("messaging.message.id", idOf(3)), attributesJSON("messaging.message.id", idOf(4)))
	postSpan(r, 20, 0, links+`"status":{"code":2},`, append(process, "error.type", "FAILED")...)
	postException(r, 20, 1, "indexing failed", "of the links", javaStack)

	// The parent of a single message's span is not a batch.
	postSpan(r, 5, 30, "", append(process, "messaging.message.id", idOf(5))...)
	postSpan(r, 30, 0, "", "messaging.operation", "receive", "messaging.destination.name", "orders")
	postException(r, 30, 1, "receiving failed", "not the handler's", javaStack)

	const cause = "\nCaused by: org.h2.jdbc.JdbcSQLException: no column X"
	want := map[int]string{1: "of the parent" + cause, 2: "of the parent" + cause, 3: "of the links" + cause, 4: "of the links" + cause}
	if got := errorsAfter(t, r, store, batchWait, 5); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestALogRecordThatNamesItsMessageNeedsNoSpan(t *testing.T) {
	store := storeWith(t, "ns%orders", idOf(1), idOf(2), idOf(3), idOf(4), idOf(6))
	addMessages(t, store, "secret", idOf(5))
	addMessages(t, store, "forwarded", idOf(6))
	r := newReceiver(1<<20, store)
	spring := "consume message failed. messageId:%s, topic:orders, reconsumeTimes:0"
	postException(r, 1, 0, fmt.Sprintf(spring, idOf(1)), "of Spring", "")
	postException(r, 0, 0, "处理失败 msgId="+idOf(2), "without tracing", listenerCall)
	postException(r, 3, 0, "cannot send "+idOf(3), "of a producer", "\tat com.acme.A.b(A.java:1)")
	postException(r, 4, flagSampled, fmt.Sprintf(spring, idOf(4)), "of a lost span", "")
	postException(r, 5, 0, "msgId="+idOf(5), "not permitted", listenerCall)
	postException(r, 6, 0, "msgId="+idOf(6), "of either topic", listenerCall)
	want := map[int]string{1: "of Spring", 2: "without tracing"}
	if got := errorsAfter(t, r, store, 0, 6); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	want[4] = "of a lost span"
	if got := errorsAfter(t, r, store, spanWait, 6); !maps.Equal(got, want) {
		t.Errorf("later, got %v, want %v", got, want)
	}
	must(t, r.adopt(t.Context(), time.Now().Add(orphanLife+time.Second), true))
	if n := testutil.ToFloat64(r.counts.dropped.WithLabelValues(droppedUnmatched)); n != 3 || r.orphans.bytes != 0 {
		t.Errorf("%v errors were dropped, and %d bytes remain", n, r.orphans.bytes)
	}
}

// The store counts dead letters by error in SQL, and everything else ranks errors in Go.
func TestTheCountOfAnErrorFollowsItsRank(t *testing.T) {
	const letters = 40
	ids, random, block := make([]string, letters), rand.New(rand.NewPCG(1, 2)), clickhouse.NewAttemptBlock()
	kinds := []trail.HandlerError{{Source: trail.ErrorThrown, Type: "FAILED"}, {Source: trail.ErrorThrown}, {Source: trail.ErrorLogged},
		{Source: trail.ErrorLogged, Place: "A.java:1"}, {Source: trail.ErrorOfCall, Place: "A.java:2"}, {Source: trail.ErrorOfCall},
		{Source: trail.ErrorOfStatus}, {Source: trail.ErrorInText, Place: "a.go:1"}}
	now := time.Now().UnixMicro()
	for i := range ids {
		ids[i] = idOf(i)
		for range 4 {
			attempt, kind := random.Int64N(2), random.IntN(len(kinds))
			r := trail.AttemptRow{Error: kinds[kind], Attempt: trail.Attempt{ID: ids[i], Topic: "orders", AtMicros: now + attempt*1e6,
				Clues: trail.Clues{Span: uint64(attempt + 1), Group: "g", RecordedMicros: now}}}
			r.Error.ID, r.Error.AtMicros = fmt.Sprint("error", kind), r.AtMicros+random.Int64N(4)*1000
			block.Add(&r)
		}
	}
	store := storeWith(t, "orders", ids...)
	addMessages(t, store, trail.DeadPrefix+"g", ids...)
	block.Seal()
	must(t, store.WriteAttempts(t.Context(), "reports", block))
	ranked, counted := map[string]int64{}, map[string]int64{}
	for _, id := range ids {
		life, err := store.Read(trail.Everything).Lifecycle(t.Context(), id)
		must(t, err)
		e := life.Attempts[len(life.Attempts)-1].Errors[0]
		ranked[e.ID]++
		counted[e.ID] = e.DeadLetters["g"]
	}
	if !maps.Equal(ranked, counted) {
		t.Errorf("the ranks give %v, and the counts are %v", ranked, counted)
	}
}

func TestAnInvalidCharacterCostsNoReport(t *testing.T) {
	request := spans("orders", "cut XXX", 2)
	encoded, err := fromJSON(traces, request)
	must(t, err)
	for name, c := range map[string]struct{ body, text, media string }{
		"half of a pair":    {string(request), `\ud83d`, "application/json"},
		"the second half":   {string(request), `\\\uDE00\ud83d\ude00\ud83d`, "application/json"},
		"Latin-1":           {string(request), "caf\xe9", "application/json"},
		"a raw tab":         {string(request), "\t", "application/json"},
		"half, in Protobuf": {string(encoded), "\xed\xa0\xbd", "application/x-protobuf"},
	} {
		r := newReceiver(1<<20, &replica{})
		w := post(r, "/v1/traces", []byte(strings.Replace(c.body, "XXX", c.text, 1)), "Content-Type", c.media)
		if w.Code != 200 || r.block.Rows() != 2 {
			t.Errorf("%s: %d %q, %d rows", name, w.Code, w.Body, r.block.Rows())
		}
	}
	if valid := []byte("{\n\t\"a\\\"\": \"\\ud83d\\ude00 \\\\ud83d 长\"}"); !bytes.Equal(repairJSON(valid), valid) {
		t.Errorf("a valid document became %s", repairJSON(valid))
	}
}

func TestTextsOfOneStackAreLimited(t *testing.T) {
	r := newReceiver(1<<20, &replica{})
	for i := range 3 * maxTextsOfStack {
		postException(r, 1, 0, "failed", "unknown user "+strings.Repeat("a", i+2), "\tat com.acme.A.b(A.java:1)")
	}
	if len(r.distinct) != maxTextsOfStack+1 || len(r.orphans.all) != 3*maxTextsOfStack {
		t.Errorf("%d errors have %d IDs", len(r.orphans.all), len(r.distinct))
	}
}

func TestEachMessageOfABatchKeepsTheErrorThatNamesIt(t *testing.T) {
	store := storeWith(t, "orders", idOf(1), idOf(2))
	r := newReceiver(1<<20, store)
	links := fmt.Sprintf(`"links":[{%s},{%s}],`, attributesJSON("messaging.message.id", idOf(1)), attributesJSON("messaging.message.id", idOf(2)))
	postException(r, 1, flagSampled, "failed: "+idOf(1), "out of stock", listenerCall)
	postException(r, 1, flagSampled, "failed: "+idOf(2), "account frozen", listenerCall)
	postSpan(r, 1, 0, links, "messaging.operation", "process", "messaging.destination.name", "orders")
	want := map[int]string{1: "out of stock", 2: "account frozen"}
	if got := errorsAfter(t, r, store, batchWait, 2); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A handler may also log the ID of a message that it has sent. That message's topic may have other readers and masking rules.
func TestALogRecordAboutTwoTopicsNeedsItsSpan(t *testing.T) {
	store := storeWith(t, "orders", idOf(1))
	addMessages(t, store, "receipts", idOf(2))
	r := newReceiver(1<<20, store)
	postException(r, 1, 0, "order "+idOf(1)+" failed after sending "+idOf(2), "card 4111 declined", listenerCall)
	if got := errorsAfter(t, r, store, 0, 2); got[2] != "" {
		t.Errorf("the sent message has the error %q", got[2])
	}
}

func TestMaskingHidesTextThatLooksLikeACause(t *testing.T) {
	store := storeWith(t, "orders", idOf(1), idOf(2))
	r := newReceiver(1<<20, store)
	postException(r, 1, 0, "failed: "+idOf(1), "bad ticket: no power\nCaused by: ann@example.com", listenerCall)
	postException(r, 2, 0, "failed: "+idOf(2), "cannot save", listenerCall+"\nCaused by: a.Timeout: ann@example.com")
	errorsAfter(t, r, store, 0, 0)
	scope := trail.Everything
	scope.HidesErrors = func(string) bool { return true }
	for id, want := range map[string]string{idOf(1): "Failure", idOf(2): "Timeout"} {
		found, err := store.Read(scope).Attempts(t.Context(), []string{id})
		must(t, err)
		if e := found[id][0].Errors[0]; e.Title() != want || strings.Contains(fmt.Sprint(e), "ann@") {
			t.Errorf("got %q, want %q: %+v", e.Title(), want, e)
		}
	}
}
