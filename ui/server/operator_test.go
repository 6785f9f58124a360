package server

import (
	"errors"
	"fmt"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeOperator serves fixed data and records the calls that it receives.
type fakeOperator struct {
	fakeDefiner
	mu       sync.Mutex
	letters  map[string][]inspect.DeadLetter // by broker group, ascending
	first    int64                           // first offset that retention has kept
	reads    int
	calls    []string
	err      error
	response []byte
	halves   []inspect.Transaction
	due      []inspect.Scheduled
	deletes  map[string]int64      // when retention deletes the oldest dead letter, by broker group
	change   *inspect.LetterChange // from the last resend
	outcome  string
}

type rejection struct {
	code int
	text string
}

func (r rejection) Error() string     { return r.text }
func (r rejection) ResponseCode() int { return r.code }

func (f *fakeOperator) record(format string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
	return f.err
}

// lettersOf returns n dead letters for each broker group, interleaved one second apart.
func lettersOf(n int, brokers ...string) map[string][]inspect.DeadLetter {
	out := map[string][]inspect.DeadLetter{}
	for i := range n * len(brokers) {
		b := brokers[i%len(brokers)]
		offset := int64(len(out[b]))
		out[b] = append(out[b],
			inspect.DeadLetter{Broker: b, Group: "billing", Offset: offset,
				Topic: []string{"orders", "payments"}[i/len(brokers)%2], Keys: fmt.Sprintf("k%d all", i),
				UniqKey: fmt.Sprintf("ID%d", i), Stored: int64(1_700_000_000_000 + i*1000), Position: int64(1000 + i)})
	}
	return out
}

func (f *fakeOperator) DeadLetters(broker, group string, from int64, limit int) (inspect.DeadLetterList, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads++
	all, ok := f.letters[broker]
	if !ok || group != "billing" {
		return inspect.DeadLetterList{}, rejection{messages.ResponseGroupMissing, "no such group"}
	}
	list := inspect.DeadLetterList{First: f.first, End: int64(len(all)), DeletesAt: f.deletes[broker]}
	for at := max(from, f.first); at < list.End && len(list.Letters) < limit; at++ {
		list.Letters = append(list.Letters, all[at])
	}
	return list, f.err
}

func (f *fakeOperator) Resend(group string, l api.LetterRef, change *inspect.LetterChange, again bool,
	by string) (inspect.Resent, error) {
	f.change = change
	err := f.record("resend %s %s/%d %t %s", group, l.Broker, l.Offset, again, by)
	if l.Offset == 7 {
		err = errors.New("connection reset")
	}
	if l.Offset == 8 {
		err = rejection{17, "topic[%RETRY%billing] not exist"}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	r := inspect.Resent{Broker: l.Broker, Offset: l.Offset, Outcome: "missing"}
	if all := f.letters[l.Broker]; err == nil && l.Offset < int64(len(all)) {
		r.Outcome = "already"
		if all[l.Offset].Resent == 0 || again {
			r.Outcome, all[l.Offset].Resent = "resent", 1_700_000_900_000
		}
		r.At, r.Topic, r.CopyAt = all[l.Offset].Resent, "%RETRY%"+group, 99
	}
	return r, err
}

func (f *fakeOperator) PlanReset(broker, group, topic string, queue int32, millis, offset int64) ([]api.ResetPlace, error) {
	err := f.record("plan %s %s %d %d %d", group, topic, queue, millis, offset)
	return []api.ResetPlace{{Broker: "broker-a", Topic: topic, Committed: 5, To: 2, Again: 3},
		{Broker: "broker-b", Topic: topic, To: 9}}, err
}

func (f *fakeOperator) Reset(group string, to api.ResetTo) (*api.ResetPlace, error) {
	err := f.record("reset %s %s/%s/%d %d", group, to.Broker, to.Topic, to.QueueID, to.Offset)
	if to.Offset == 7 {
		return nil, rejection{1, "Target offset 7 not in consume queue range [8-9]"}
	}
	return nil, err
}

func (f *fakeOperator) CloneOffsets(from, to, topic string) ([]string, error) {
	return []string{"broker-a"}, f.record("clone %s %s %s", from, to, topic)
}

func (f *fakeOperator) Scheduled(q inspect.ScheduledQuery) (inspect.ScheduledList, error) {
	limit := q.Limit
	return inspect.ScheduledList{Pending: int64(len(f.due)), Messages: f.due[:min(limit, len(f.due))]}, f.err
}

func (f *fakeOperator) Cancel(topic, handle string) (api.Cancelled, error) {
	return api.Cancelled{Outcome: f.outcome}, f.record("cancel %s %s", topic, handle)
}

func (f *fakeOperator) Send(topic string, m *api.SendMessage) (api.SentMessage, error) {
	return api.SentMessage{ID: "NEW1", Broker: "broker-a", QueueOffset: 4},
		f.record("send %s %q %s %s %d", topic, m.Body, m.Keys, m.Tag, m.DelayMillis)
}

func (f *fakeOperator) Transactions(q inspect.TransactionQuery) (list inspect.TransactionList) {
	for _, h := range f.halves {
		if len(list.Halves) < q.Limit && q.Matches(&h) && h.Discarded == q.Discarded {
			list.Halves = append(list.Halves, h)
		}
	}
	list.Open = int64(len(f.halves))
	return list
}

func (f *fakeOperator) MarkLetters(group string, m *api.MarkLetters) error {
	return f.record("mark %s %s %v", group, m.Broker, m.Offsets)
}

func (f *fakeOperator) Decide(d *api.DecideTransaction) error {
	return f.record("%s %s %d %d", d.Decision, d.Broker, d.Offset, d.Position)
}

func (f *fakeOperator) ConsumeDirectly(id string, v *api.VerifyMessage) ([]byte, error) {
	return f.response, f.record("verify %s %s %s %s %s", id, v.Group, v.Client, v.Broker, v.Topic)
}

func (f *fakeOperator) RunningInfo(a *api.AskRunning) ([]byte, error) {
	return f.response, f.record("running %s %s %t", a.Group, a.Client, a.Stacks)
}

// withOperator configures a console with an Operator and two broker groups.
func withOperator(o *fakeOperator) func(*sources.Options) {
	return func(to *sources.Options) {
		to.Operator = o
		b := to.Broker.(*fakeBroker)
		b.node.Groups = []inspect.BrokerGroup{{Name: "broker-a"}, {Name: "broker-b"}}
		b.groups["audit"] = inspect.Group{Name: "audit", Queues: []inspect.GroupQueue{{Topic: "%RETRY%audit"},
			{Topic: "payments"}, {Topic: "orders"}, {Topic: "orders", QueueID: 1}}}
		b.groups["billing"] = inspect.Group{Name: "billing", Online: true, Members: []inspect.Member{{ClientID: "c1"}}}
	}
}

func (f *fakeOperator) As(string) sources.Operator { return f }

func (*fakeOperator) StoredTopic(string) (map[string]string, error) { return nil, nil }
func (*fakeOperator) StoredGroup(string) (map[string]string, error) { return nil, nil }
