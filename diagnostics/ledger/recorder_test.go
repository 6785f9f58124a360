package ledger

import (
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

const second = int64(1_000_000)

type fixture struct {
	*Recorder
	now int64
}

func newFixture() *fixture { return &fixture{NewRecorder(), 1000 * second} }

func (f *fixture) deliver(client string, from, to int64, filtered uint32) {
	f.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{Subscription: "paid", Topic: "orders", Group: "billing", Client: client, From: from,
		To: to, Messages: uint32(to-from) - filtered, Filtered: filtered, SentMicros: f.now}})
}

func (f *fixture) settle(outcome string, from, to int64) {
	f.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Topic: "orders", Group: "billing", Outcome: outcome,
		From: from, To: to, AtMicros: f.now}})
}

// close ends a bucket in which the broker has the given row.
func (f *fixture) close(row inspect.GroupQueue) Group {
	f.now, row.Topic = f.now+Step.Microseconds(), "orders"
	f.Observe(&inspect.Group{Name: "billing", Online: true, Consistent: true, ConsumeType: "CONSUME_ACTIVELY", LagMessages: row.Lag,
		Queues: []inspect.GroupQueue{row}}, f.now)
	return f.Close(f.now, nil).Groups[0]
}

func TestPositionsNeedNoRows(t *testing.T) {
	f := newFixture()
	q := f.close(inspect.GroupQueue{Max: 5_700_000, Lag: 5_700_000, OldestWaiting: 1}).Queues[0]
	if q.Unacknowledged != 5_700_000 || q.OldestMicros != 1000 || q.Flow != (Flow{}) {
		t.Errorf("%+v", q)
	}
	q = f.close(inspect.GroupQueue{Max: 5_700_010, Committed: 500, Lag: 5_699_510, OldestWaiting: 2}).Queues[0]
	if q.Flow != (Flow{Arrived: 10, Settled: 500}) {
		t.Errorf("a commit of earlier deliveries: %+v", q.Flow)
	}
}

func TestACommitAcknowledgesOnlyWhatWasDelivered(t *testing.T) {
	f := newFixture()
	f.close(inspect.GroupQueue{Max: 10, Lag: 10})
	f.deliver("a", 0, 10, 6)
	f.settle("sent-back", 2, 3)
	f.now += second
	f.settle("acknowledged", -1, 10)
	g := f.close(inspect.GroupQueue{Max: 10, Committed: 10})
	if want := (Flow{Settled: 10, Delivered: 4, Filtered: 6, Acknowledged: 3, Retried: 1}); g.Queues[0].Flow != want ||
		g.Consumers[0].Hold != (Hold{Samples: 1, AtMost: second}) || f.spans != 0 {
		t.Errorf("%+v", g)
	}
}

func TestAChangedInvisibleTimeIsARetryOnlyIfItRunsOut(t *testing.T) {
	f := newFixture()
	f.deliver("a", 0, 3, 0)
	f.settle("invisible-changed", 0, 1)
	f.settle("invisible-changed", 1, 2)
	q := f.close(inspect.GroupQueue{Max: 3, Lag: 3, InFlight: 3, OldestWaiting: 1}).Queues[0]
	if q.Retrying != 2 || q.Delivered != 1 || q.Flow.Retried != 0 || q.OldestMicros != 1000*second {
		t.Errorf("%+v", q)
	}
	f.settle("lease-expired", 0, 1)
	f.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Topic: "orders", Group: "billing", Client: "a",
		Outcome: "acknowledged", From: 1, To: 2}})
	f.settle("lease-expired", 2, 3)
	g := f.close(inspect.GroupQueue{Max: 3, Committed: 3})
	if want := (Flow{Acknowledged: 1, Retried: 1, Lapsed: 1}); g.Consumers[0].Flow != want || f.spans != 0 {
		t.Errorf("%+v", g)
	}
}

func TestAnAbandonedGroupTakesOneRowPerTopic(t *testing.T) {
	f := newFixture()
	g := &inspect.Group{Name: "old", LagMessages: 12}
	for id := range int32(4) {
		g.Queues = append(g.Queues, inspect.GroupQueue{Topic: "orders", QueueID: id, Max: 3, Lag: 3, OldestWaiting: int64(9 - id)})
	}
	f.Observe(g, f.now)
	f.Observe(&inspect.Group{Name: "idle", Queues: []inspect.GroupQueue{{Topic: "orders"}}}, f.now)
	groups := f.Close(f.now, nil).Groups
	if len(groups) != 1 || len(groups[0].Queues) != 1 || groups[0].Queues[0].Unacknowledged != 12 || groups[0].Queues[0].OldestMicros != 6000 {
		t.Errorf("%+v", groups)
	}
	if f.Close(f.now, nil); len(f.groups)+f.queues+f.consumers != 0 {
		t.Errorf("a deleted group is still tracked: %+v", f.Recorder)
	}
}

func TestSendsDivide(t *testing.T) {
	f := newFixture()
	for _, m := range []trail.Message{
		{Topic: "orders"},
		{Topic: "orders", Type: "delay"},
		{Topic: trail.WheelTopic, RealTopic: "orders", Timing: trail.TimingParked, DueMicros: 120 * second},
		{Topic: "orders", Type: "delay", Timing: trail.TimingFired},
		{Topic: trail.HalfTopic, RealTopic: "orders", Timing: trail.TimingHalf},
		{Topic: "orders", SysFlag: 8},
		{Topic: trail.DeadPrefix + "billing", OriginTopic: "orders"},
	} {
		f.Tally(&m, 1, 10)
	}
	f.Step(&trail.StoredStep{Step: trail.Step{Name: trail.StepRollback, Topic: "orders"}})
	f.Reject("orders", Rejection{Code: 13, Count: 2})
	frame := f.Close(f.now, nil)
	want := Sends{Stored: 1, Rejected: 2, Scheduled: [6]int64{1, 0, 1}, Transactional: 1, Bytes: 40, Committed: 1, RolledBack: 1}
	if len(frame.Topics) != 1 || frame.Topics[0].Sends != want || frame.Groups[0].Flow.DeadLettered != 1 {
		t.Errorf("%+v", frame)
	}
}

func TestLimitsAreReported(t *testing.T) {
	f := newFixture()
	for i := range MaxTopics + 1 {
		f.Tally(&trail.Message{Topic: fmt.Sprint("t", i)}, 1, 1)
	}
	for i := range MaxParts + 1 {
		f.Tally(&trail.Message{Topic: "t0", Tag: fmt.Sprint(i)}, 1, 1)
	}
	for i := range MaxConsumers + 1 {
		f.deliver(fmt.Sprint("c", i), 0, 1, 0)
	}
	if frame := f.Close(f.now, nil); frame.Untracked != 2 || !frame.Topics[0].Crowded || len(frame.Topics) != MaxTopics {
		t.Errorf("%d untracked, %d topics", frame.Untracked, len(frame.Topics))
	}
}

func TestHandlerFrame(t *testing.T) {
	thread := func(name string, frames ...string) string {
		text := fmt.Sprintf("%-40sTID: 7 STATE: WAITING\n", name)
		for _, frame := range frames {
			text += fmt.Sprintf("%-40s%s\n", name, frame)
		}
		return text + "\n"
	}
	const park, call = "java.base@17.0.9/jdk.internal.misc.Unsafe.park(Native Method)", "com.zaxxer.hikari.Pool.get(Pool.java:8)"
	stacks := thread("ConsumeMessageThread_billing_1", park, "app//"+call) + thread("ConsumeMessageThread_billing_2", park, call) +
		thread("ConsumeMessageThread_billing_3", park) + thread("ConsumeMessageThread_billing_eu_1", call) + thread("main", call)
	if frame, _, threads := HandlerFrame(stacks, "billing"); frame != call || threads != 2 {
		t.Errorf("%d in %q", threads, frame)
	}
}

func TestAMessageIsFilteredOnce(t *testing.T) {
	f := newFixture()
	f.deliver("a", 0, 10, 10)
	f.deliver("b", 0, 14, 14)
	if q := f.close(inspect.GroupQueue{Max: 14, Lag: 14}).Queues[0]; q.Flow.Filtered != 14 {
		t.Errorf("after a rebalance: %+v", q)
	}
	f.settle("reset", -1, 0)
	f.deliver("b", 0, 14, 14)
	if q := f.close(inspect.GroupQueue{Max: 14, Lag: 14}).Queues[0]; q.Flow.Filtered != 14 {
		t.Errorf("after a reset: %+v", q)
	}
}

func TestAFailureCountsInItsOwnBucket(t *testing.T) {
	f := newFixture()
	retried := func() int64 {
		f.now += Step.Microseconds()
		f.Observe(&inspect.Group{Name: "billing", Online: true, Consistent: true, ConsumeType: "CONSUME_PASSIVELY", LagMessages: 1,
			Queues: []inspect.GroupQueue{{Topic: "orders", Max: 1, Lag: 1, InFlight: 1}}}, f.now)
		return f.Close(f.now, nil).Groups[0].Queues[0].Flow.Retried
	}
	f.deliver("a", 0, 1, 0)
	f.settle("invisible-changed", 0, 1)
	first := retried()
	f.settle("lease-expired", 0, 1)
	if later := retried(); first != 1 || later != 0 {
		t.Errorf("got %d and then %d", first, later)
	}
}

func TestAChangeKeepsItsSettings(t *testing.T) {
	for _, code := range []string{trail.TopicChanged, trail.GroupChanged} {
		f := newFixture()
		f.Event(&trail.Event{AtMicros: second, Detail: map[string]string{trail.DetailCode: code, "changes": "perm 4 (was 6)"}})
		if got := f.Close(2*second, nil).Changes; len(got) != 1 || got[0].Text != "perm 4 (was 6)" {
			t.Errorf("%s: got %+v", code, got)
		}
	}
}

func TestAnIdleGroupIsInTheFrameOnceWhenAConsumerJoins(t *testing.T) {
	f := newFixture()
	f.Event(&trail.Event{AtMicros: f.now, Group: "billing", Client: "a", Detail: map[string]string{trail.DetailCode: trail.ConsumerJoined}})
	for _, want := range []int{1, 0} {
		if got := f.Active(); len(got) != want {
			t.Errorf("got the active groups %q, want %d", got, want)
		}
		f.now += Step.Microseconds()
		for _, broker := range []string{"a", "b"} {
			f.Observe(&inspect.Group{Name: "billing", Online: true, Consistent: true,
				Queues: []inspect.GroupQueue{{Broker: broker, Topic: "orders"}}}, f.now)
		}
		if f.queues > 0 {
			t.Errorf("it follows %d idle queues", f.queues)
		}
		if got := f.Close(f.now, nil).Groups; len(got) != want || want > 0 && !got[0].State.Online {
			t.Errorf("got %+v, want %d groups", got, want)
		}
	}
}
