package review

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// run returns a review, and its messages by "effect group ID".
func run(t *testing.T, h *history, q Query) (*Review, map[string]Message) {
	t.Helper()
	r, err := Run(t.Context(), h, q)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]Message{}
	err = r.Affected(t.Context(), func(m *Message) error {
		all[m.Effect+" "+m.Group+" "+m.ID] = *m
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range r.Notes {
		english := n.Text
		n.Localize(catalog.Locale{Chinese: true})
		if english == "" || strings.Contains(english, "because .") || n.Text == english {
			t.Errorf("note %s reads %q and %q", n.Code, english, n.Text)
		}
	}
	return r, all
}

func wantMessages(t *testing.T, got map[string]Message, want ...string) {
	t.Helper()
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
		t.Errorf("affected messages %q, want %q", names, want)
	}
}

func wantNotes(t *testing.T, r *Review, want ...string) {
	t.Helper()
	var codes []string
	for _, n := range r.Notes {
		codes = append(codes, n.Code)
	}
	if !slices.Equal(codes, want) || r.Complete != (len(want) == 0) {
		t.Errorf("notes %+v, complete: %v; want %v", r.Notes, r.Complete, want)
	}
}

// steady returns a history with one message per interval, before, during and after the range of fiveMinutes. Two gRPC
// consumers receive the messages alternately. hold returns the time from delivery to ack, in microseconds.
func steady(interval int64, hold func(at int64, client string) int64) *history {
	h := &history{}
	for at := epoch - 11*minute; at < epoch+7*minute; at += interval {
		offset := h.store(at, "paid")
		client := fmt.Sprint("c", offset%2)
		h.deliver(at+1000, "billing", client, offset, offset+1).Protocol = "grpc"
		h.settle(at+1000+hold(at, client), "billing", acknowledged, offset, offset+1)
	}
	return h
}

func quick(int64, string) int64 { return 20_000 }

func TestAHealthyRangeIsCompleteAndEmpty(t *testing.T) {
	h := steady(second/10, quick)
	r, all := run(t, h, fiveMinutes())
	wantNotes(t, r)
	wantMessages(t, all)
	if h.read+h.records > 0 {
		t.Errorf("read %d messages and %d records, want only totals", h.read, h.records)
	}
	if len(r.Findings) != 0 {
		t.Errorf("findings: %+v", r.Findings)
	}
}

func TestAnIncidentHasItsCauseStartEndAndMessages(t *testing.T) {
	start, end := epoch+minute, epoch+3*minute
	h := steady(second/10, func(at int64, client string) int64 {
		if client == "c1" && at >= start && at < end {
			return 12 * second
		}
		return 20_000
	})
	q := fiveMinutes()
	q.Late = MinLate
	episode := func(id, group string, since, until int64) findings.Finding {
		return findings.Finding{ID: id, Groups: []string{group}, SinceMicros: since, UntilMicros: until,
			Values: map[string]string{"title": "late", "group": group}}
	}
	q.Findings.Ended = []findings.Finding{episode("during", "billing", start, end), episode("before", "billing", 1, epoch-1)}
	q.Findings.Active = []findings.Finding{episode("after", "billing", epoch+6*minute, 0), episode("other", "mailer", start, 0)}
	q.Group = "billing"
	r, _ := run(t, h, q)
	if len(r.Findings) != 1 || r.Findings[0].ID != "during" || r.Findings[0].Title == "" {
		t.Errorf("findings: %+v", r.Findings)
	}
	if want := (Impact{Group: "billing", Topic: "orders", Late: 600,
		LongestMicros: 12*second + 1000}); len(r.Impact) != 1 ||
		r.Impact[0] != want {
		t.Errorf("impact %+v, want %+v", r.Impact, want)
	}
	q.FromMicros = end + 90*second
	r, all := run(t, h, q)
	if len(r.Findings)+len(all) != 0 {
		t.Errorf("after the incident: %+v and %d messages", r.Findings, len(all))
	}
}

// For random acknowledgements in any order, the review lists exactly the messages that waited longer than the
// threshold. Losing some acknowledgements, with a gap in the trail that reports the loss, may shorten the list but
// never add to it.
func TestLateMessagesMatchTheDefinition(t *testing.T) {
	for seed := range uint64(20) {
		random, want := rand.New(rand.NewPCG(seed, 1)), map[string]bool{}
		h := &history{}
		for at := epoch - minute; at < epoch+6*minute; at += random.Int64N(2 * second) {
			offset, wait := h.store(at, ""), 1+random.Int64N(40*second)
			h.deliver(at, "billing", "c", offset, offset+1).Protocol = "grpc"
			lost := random.IntN(20) == 0
			if !lost {
				h.settle(at+wait, "billing", acknowledged, offset, offset+1)
			}
			if at >= epoch && at < epoch+5*minute && (lost || wait > 30*second) {
				want[fmt.Sprint("late billing ID", offset)] = true
			}
		}
		_, all := run(t, h, fiveMinutes())
		wantMessages(t, all, slices.Sorted(maps.Keys(want))...)

		from := epoch + random.Int64N(5*minute)
		h.gaps = []trail.Gap{{Code: trail.GapLost, FromMicros: from, ToMicros: from + 20*second}}
		h.settlements = slices.DeleteFunc(h.settlements,
			func(s trail.Settlement) bool { return s.AtMicros >= from && s.AtMicros <= from+20*second })
		r, all := run(t, h, fiveMinutes())
		for name := range all {
			if !want[name] || r.Complete {
				t.Fatalf("seed %d: %s with a gap; complete: %v", seed, name, r.Complete)
			}
		}
	}
}

func TestMessagesThatAGroupWasNotMeantToReadAreNotLate(t *testing.T) {
	h := &history{}
	for _, tag := range []string{"paid", "void", "paid", "void"} {
		h.store(epoch+second, tag)
	}
	filtered := func(group, subscription string, skipped ...int64) {
		d := h.deliver(epoch+2*second, group, "c", 0, 4)
		d.Subscription, d.Messages, d.Filtered, d.Skipped = subscription, 2, 2, skipped
		h.settle(epoch+minute, group, acknowledged, 0, 4)
	}
	filtered("tags", "paid")
	filtered("sql", "amount > 5", 0, 1)
	filtered("sql-truncated", "amount > 5", 0)
	h.deliver(epoch+2*second, "reset", "c", 0, 1)
	h.settle(epoch+2*minute, "reset", reset, 0, 4)
	h.deliver(epoch+2*minute, "newcomer", "c", 3, 4)
	h.settle(epoch+2*minute+second, "newcomer", acknowledged, -1, 4)
	h.deliver(epoch+2*second, "fanout", "c1", 0, 4)
	h.deliver(epoch+3*second, "fanout", "c2", 0, 4)
	q := fiveMinutes()
	q.Groups = []inspect.Group{{Name: "fanout", Model: "BROADCASTING"}}
	q.Topics = []inspect.Topic{{Name: "orders", Groups: []string{"offline"}}}
	r, all := run(t, h, q)
	wantMessages(t, all, "late newcomer ID3", "late sql ID2", "late sql ID3", "late tags ID0", "late tags ID2")
	wantNotes(t, r, "broadcasting", "inactive", "filter-unknown")
}

func TestAnUnusedGroupLeavesAReviewComplete(t *testing.T) {
	q := fiveMinutes()
	q.Topics = []inspect.Topic{{Name: "orders", Groups: []string{"billing", "legacy"}}}
	q.Findings.Unused = map[string]findings.UnusedGroup{"legacy": {}}
	h := steady(second, quick)
	h.settle(epoch, "legacy", fate.Began.Outcome(), -1, 0)
	r, _ := run(t, h, q)
	wantNotes(t, r)
	q.Group = "legacy"
	r, _ = run(t, steady(second, quick), q)
	wantNotes(t, r, "inactive")
}

func TestManyGroupsAreReadTogether(t *testing.T) {
	h := &history{}
	offset := h.store(epoch+second, "")
	var want []string
	for i := range 200 {
		group := fmt.Sprintf("group-%03d", i)
		h.deliver(epoch+2*second, group, "c", offset, offset+1)
		h.settle(epoch+minute, group, acknowledged, offset, offset+1)
		want = append(want, "late "+group+" ID0")
	}
	_, all := run(t, h, fiveMinutes())
	wantMessages(t, all, want...)
	if h.batches != 1 || h.records != 2*len(want) {
		t.Errorf("read %d records in %d batches, want each once in one batch", h.records, h.batches)
	}
}

func TestABacklogThatIsNeverDeliveredIsLate(t *testing.T) {
	h := &history{}
	h.deliver(epoch-minute, "billing", "c", h.store(epoch-minute, ""), 1)
	h.settle(epoch-minute+second, "billing", acknowledged, 0, 1)
	h.store(epoch+minute, "")
	r, all := run(t, h, fiveMinutes())
	wantMessages(t, all, "late billing ID1")
	if m := all["late billing ID1"]; !m.Pending || m.WaitedMicros != r.ReadToMicros-epoch-minute ||
		m.Keys[0] != "order-1" {
		t.Errorf("%+v", m)
	}
}

func TestARewindDuplicatesOnlyWhatWasDeliveredBefore(t *testing.T) {
	h := &history{}
	for range 6 {
		h.store(epoch-120*minute, "")
	}
	h.deliver(epoch-60*minute, "billing", "c", 3, 6) // the group started at 3
	h.deliver(epoch+second, "billing", "c", 1, 4).AgainTo = 4
	h.deliver(epoch+2*second, "billing", "c", 4, 6).AgainTo = 6
	h.deliver(epoch+3*second, "billing", "other", 5, 6)
	h.settle(epoch+4*second, "billing", acknowledged, 1, 6)
	r, all := run(t, h, fiveMinutes())
	wantMessages(t, all, "redelivered billing ID3", "redelivered billing ID4", "redelivered billing ID5")
	wantNotes(t, r)
	if m := all["redelivered billing ID5"]; m.Times != 2 || m.AtMicros != epoch+2*second {
		t.Errorf("%+v", m)
	}
}

func TestRetriesDeadLettersAndProducersDuplicates(t *testing.T) {
	h := steady(second, quick)
	retry := trail.Message{ID: "A", Topic: "%RETRY%billing", OriginTopic: "orders", AppendedMicros: epoch + second}
	dead := retry
	dead.Topic = "%DLQ%billing"
	h.messages = append(h.messages, retry)
	h.failures = []trail.Copies{{Message: retry, Count: 2}, {Message: dead, Count: 1}}
	h.repeats = []trail.Copies{{Message: trail.Message{ID: "B", Topic: "orders", BodySum: 1}, Count: 2},
		{Message: trail.Message{ID: "C", Topic: "payments"}, Count: 2}}
	q := fiveMinutes()
	_, all := run(t, h, q)
	wantMessages(t, all, "dead-lettered billing A", "retried billing A", "same-id  C", "sent-twice  B")
	q.Group = "billing"
	_, all = run(t, h, q)
	wantMessages(t, all, "dead-lettered billing A", "retried billing A", "sent-twice  B")
	q.Group, q.Topic = "", "payments"
	_, all = run(t, h, q)
	wantMessages(t, all, "same-id  C")
}

func TestPeriodsWithoutLiveDiagnosisAreNoted(t *testing.T) {
	q := fiveMinutes()
	q.Findings.Periods = []findings.Period{{ToMicros: epoch + minute}, {FromMicros: epoch + 3*minute, ToMicros: epoch + 60*minute}}
	r, _ := run(t, steady(second, quick), q)
	wantNotes(t, r, "not-analyzed")
	if v := r.Notes[0].Values; v["from"] != fmt.Sprint(epoch+minute) || v["to"] != fmt.Sprint(epoch+3*minute) {
		t.Errorf("note: %v", v)
	}
	q = fiveMinutes()
	q.Findings.ForgottenMicros = epoch + minute
	r, _ = run(t, steady(second, quick), q)
	wantNotes(t, r, "not-analyzed")
}

func TestABusyRangeIsReadInSeveralQueries(t *testing.T) {
	h := steady(second/125, func(at int64, _ string) int64 {
		if at == epoch+minute {
			return 31 * second
		}
		return 20_000
	})
	q := fiveMinutes()
	q.periodRows = 75_000
	r, all := run(t, h, q)
	wantNotes(t, r)
	if len(all) != 1 || h.periods < 3 {
		t.Errorf("%d messages from %d queries", len(all), h.periods)
	}
}

func TestLimitsAndFailuresAreNoted(t *testing.T) {
	h, q := steady(second, func(int64, string) int64 { return minute }), fiveMinutes()
	h.lookupErr = errors.New("connection refused")
	r, _ := run(t, h, q)
	wantNotes(t, r, "lookup-failed")
	q.ReplayFor = 0
	r, _ = run(t, h, q)
	wantNotes(t, r, "too-many-rows")
	if r.ToMicros != r.FromMicros {
		t.Errorf("the range ends at %d, although only the baseline was read", r.ToMicros)
	}
}

func TestInvalidQueries(t *testing.T) {
	for want, change := range map[string]func(*Query){
		"25h0m0s exceeds the maximum of 24h": func(q *Query) { q.FromMicros = q.ToMicros - 25*60*minute },
		"1s: must be between 10s and 1h":     func(q *Query) { q.Late = time.Second },
		"must start more than 15s ago":       func(q *Query) { q.Now = time.UnixMicro(epoch) },
	} {
		q := fiveMinutes()
		change(&q)
		if err := q.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestAResetIsNoRetryAndASecondRowNoRepetition(t *testing.T) {
	h := &history{}
	receive := func(at, offset int64) { h.deliver(epoch+at, "billing", "c", offset, offset+1).Protocol = "grpc" }
	for offset := range int64(3) {
		h.store(epoch, "")
		receive(second, offset)
	}
	receive(second, 2) // the same row again
	receive(2*second, 1)
	h.settle(epoch+3*second, "billing", acknowledged, 0, 3)
	h.settle(epoch+4*second, "billing", rewound, 0, 0)
	receive(5*second, 0)
	_, all := run(t, h, fiveMinutes())
	wantMessages(t, all, "redelivered billing ID0", "retried billing ID1")
}

func TestDeletedAndSilentGroupsAreNotBlamed(t *testing.T) {
	h := &history{}
	h.deliver(epoch-5*minute, "deleted", "c", h.store(epoch-5*minute, ""), 1)
	h.settle(epoch-5*minute+second, "deleted", acknowledged, 0, 1)
	h.events = []trail.Event{{AtMicros: epoch - minute, Kind: "group", Group: "deleted",
		Detail: map[string]string{trail.DetailCode: trail.GroupDeleted}}}
	h.store(epoch+second, "")
	h.deliver(epoch+2*second, "fanout", "c1", 1, 2)
	h.deliver(epoch+2*second, "fanout", "c2", 1, 2)
	q := fiveMinutes()
	q.Omitted = []string{"broker-d"}
	r, all := run(t, h, q)
	wantMessages(t, all)
	wantNotes(t, r, "gap", "no-acknowledgements")
	if len(r.Findings) != 0 {
		t.Errorf("findings: %+v", r.Findings)
	}
}

func TestTheTimeBeforeTheClusterExistedIsNoGap(t *testing.T) {
	born := epoch + minute
	restored := &history{born: born}
	restored.store(epoch-minute, "")
	for name, c := range map[string]struct {
		h     *history
		watch int64 // when this node's diagnosis started
		notes []string
	}{
		"a new cluster":             {&history{born: born}, born + 5*second, nil},
		"a node that joined later":  {&history{born: born}, born + 2*minute, []string{"not-analyzed"}},
		"a log with older messages": {restored, born, []string{"not-analyzed"}},
	} {
		t.Run(name, func(t *testing.T) {
			q := fiveMinutes()
			q.Findings.Periods[0].FromMicros = c.watch
			r, _ := run(t, c.h, q)
			wantNotes(t, r, c.notes...)
		})
	}
}

func TestTheMostSevereFindingsComeFirst(t *testing.T) {
	q := fiveMinutes()
	for i, severity := range []int{2, 1, 0, 1} {
		q.Findings.Ended = append(q.Findings.Ended, findings.Finding{ID: fmt.Sprint(i), Severity: findings.Severities[severity],
			SinceMicros: epoch + int64(i)*second, UntilMicros: epoch + minute})
	}
	r, _ := run(t, &history{}, q)
	order := ""
	for _, f := range r.Findings {
		order += f.ID
	}
	if order != "2130" {
		t.Errorf("the findings are in the order %s, want 2130", order)
	}
}

func TestARangeBeforeThisNodeStartedIsNotCalledHealthy(t *testing.T) {
	q := fiveMinutes()
	q.Findings.Periods[0].FromMicros = epoch + 60*minute
	r, _ := run(t, &history{}, q)
	wantNotes(t, r, "not-analyzed")
}

// Counting by ranges gives the same numbers as listing every message, and reads a fraction of them.
func TestABacklogIsCountedWithoutReadingIt(t *testing.T) {
	const batch = 32
	h, random := &history{merges: true, twin: true}, rand.New(rand.NewPCG(1, 1))
	for at := epoch - minute; at < epoch+6*minute; at += 1000 {
		h.store(at, "")
	}
	for from := int64(0); from < 300_000; from += batch { // it falls behind, and never gets to the last messages
		at := h.messages[from+batch-1].AppendedMicros + from*300
		h.deliver(at, "billing", "c", from, from+batch)
		if failed := from + random.Int64N(3*batch); failed < from+batch {
			h.settle(at+1000, "billing", "sent-back", failed, failed+1)
		}
		h.settle(at+2*second, "billing", acknowledged, from, from+batch)
	}
	q := fiveMinutes()
	listed, all := run(t, h, q)
	h.read, q.Examples = 0, 10
	counted, examples := run(t, h, q)
	want, got := listed.Impact[0], counted.Impact[0]
	if want.Late != 2*int64(len(all)) || len(all) < 200_000 || got.Late != want.Late || got.LongestMicros > want.LongestMicros ||
		got.LongestMicros < want.LongestMicros-2*step || len(examples) != 10 || h.read > 150_000 || !counted.Complete {
		t.Errorf("got %+v with %d examples after reading %d messages, want %+v", got, len(examples), h.read, want)
	}
}

// A group that only lags is counted from cells, and the messages that a reset skipped are not read.
func TestALaggingGroupIsCountedFromTotals(t *testing.T) {
	const batch, consumed = 50, 200_000
	h := &history{merges: true}
	for at := epoch; at < epoch+5*minute; at += 1000 {
		h.store(at, "")
	}
	for from := int64(0); from < consumed; from += batch {
		at := h.messages[from].AppendedMicros + minute
		h.deliver(at, "billing", "c", from, from+batch)
		h.settle(at+1000, "billing", acknowledged, from, from+batch)
	}
	h.settle(epoch+5*minute, "billing", reset, consumed, int64(len(h.messages)))
	q := fiveMinutes()
	q.Examples = 10
	r, _ := run(t, h, q)
	wantNotes(t, r)
	if r.Impact[0].Late != consumed || h.read > exactLate+10_000 || h.records > 2*(exactLate+10_000)/batch {
		t.Errorf("got %+v after reading %d messages and %d records", r.Impact, h.read, h.records)
	}
}

func TestOnlyTheFirstMessageOfASparsePopIsRetried(t *testing.T) {
	h := &history{}
	for range 4 {
		h.store(epoch, "")
	}
	h.deliver(epoch+second, "billing", "c", 0, 4).Protocol = "grpc"
	d := h.deliver(epoch+2*second, "billing", "c", 0, 4)
	d.Protocol, d.Messages = "grpc", 2
	h.settle(epoch+3*second, "billing", acknowledged, 0, 4)
	r, all := run(t, h, fiveMinutes())
	wantMessages(t, all, "retried billing ID0")
	wantNotes(t, r, "ordered-retries")
}

func TestABlockedKeyIsRetriedAndMakesItsSuccessorsLate(t *testing.T) {
	for _, protocol := range []string{"remoting", "grpc"} {
		h := &history{}
		h.store(epoch, "") // before the group's first pop
		for i := range int64(6) {
			at := epoch + (i+1)*second
			offset := h.store(at, "")
			if i == 0 || i%2 == 1 { // the others have the key of the first
				h.deliver(at, "billing", "c", offset, offset+1).Protocol = protocol
			}
			if i%2 == 1 {
				h.settle(at+1000, "billing", acknowledged, offset, offset+1)
			}
		}
		h.deliver(epoch+21*second, "billing", "c", 1, 2).Protocol = protocol
		h.deliver(epoch+41*second, "billing", "c", 1, 2).Protocol = protocol
		_, all := run(t, h, fiveMinutes())
		wantMessages(t, all, "late billing ID1", "late billing ID3", "late billing ID5", "retried billing ID1")
	}
}

func TestASendBackEndsTheWait(t *testing.T) {
	h := &history{}
	h.store(epoch, "")
	h.store(epoch, "")
	h.deliver(epoch+second, "billing", "c", 0, 2)
	h.settle(epoch+2*second, "billing", "sent-back", 1, 2)
	h.settle(epoch+minute, "billing", acknowledged, 0, 2)
	_, all := run(t, h, fiveMinutes())
	wantMessages(t, all, "late billing ID0")
}

func TestDuplicatesAmongManyMessagesAreSearchedOnRequest(t *testing.T) {
	h := steady(second, quick)
	h.repeats = []trail.Copies{{Message: trail.Message{ID: "B", Topic: "orders", BodySum: 1}, Count: 2}}
	for exhaustive, want := range map[bool]int{false: 0, true: 1} {
		q, found := fiveMinutes(), 0
		q.Exhaustive = exhaustive
		r, err := Run(t.Context(), h, q)
		if err == nil {
			r.sent = maxRepeatSearch + 1
			err = r.Affected(t.Context(), func(*Message) error { found++; return nil })
		}
		if err != nil || found != want || r.Complete != exhaustive || !exhaustive && r.Notes[0].Code != "duplicates-not-searched" {
			t.Errorf("exhaustive: %v: found %d with the notes %+v: %v", exhaustive, found, r.Notes, err)
		}
	}
	r, err := Run(t.Context(), h, fiveMinutes())
	if err == nil {
		r.sent = maxDistantSearch + 1
		err = r.Affected(t.Context(), func(*Message) error { return nil })
	}
	if err != nil || r.Complete || r.Notes[0].Code != "duplicates-nearby" || len(r.Impact) != 1 {
		t.Errorf("with fewer messages: got %+v, %v", r, err)
	}
}

func TestAReplaysReviewNeedsNoFindings(t *testing.T) {
	q := fiveMinutes()
	q.Findings = nil
	if r, affected := run(t, steady(second/10, quick), q); !r.Complete || len(affected) > 0 {
		t.Errorf("got %+v and %d affected messages", r, len(affected))
	}
}
