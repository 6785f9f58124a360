package delivery

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// cmdArgs reads a scenario command's arguments. The defaults are group g, topic t, queue 0 and client c.
type cmdArgs struct {
	t *testing.T
	d *datadriven.TestData
}

func (w cmdArgs) number(key string, fallback int64) int64 {
	w.d.MaybeScanArgs(w.t, key, &fallback)
	return fallback
}

func (w cmdArgs) text(key, fallback string) string {
	w.d.MaybeScanArgs(w.t, key, &fallback)
	return fallback
}

// offsets parses a list of offsets. For example, 3-5+9 means 3, 4, 5 and 9.
func (w cmdArgs) offsets(key string) (out []int64) {
	for part := range strings.SplitSeq(w.text(key, ""), "+") {
		if part == "" {
			continue
		}
		a, b, run := strings.Cut(part, "-")
		from, _ := strconv.ParseInt(a, 10, 64)
		to := from
		if run {
			to, _ = strconv.ParseInt(b, 10, 64)
		}
		for ; from <= to; from++ {
			out = append(out, from)
		}
	}
	return out
}

func (w cmdArgs) key() Key {
	return Key{w.text("group", "g"), w.text("topic", "t"), int32(w.number("queue", 0))}
}

func (w cmdArgs) ack(offset int64) entry.PopAck {
	return entry.PopAck{Start: w.number("start", offset), PopMillis: w.number("pop", 0), Offset: offset}
}

// TestScenarios runs the commands in testdata/scenarios and compares their output.
func TestScenarios(t *testing.T) {
	datadriven.Walk(t, "testdata/scenarios", func(t *testing.T, path string) {
		table := New(10)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			w := cmdArgs{t, d}
			if output, ok := apply(table, w); ok {
				return output + "\n"
			}
			return query(table, w) + "\n"
		})
	})
}

// apply runs a command that applies a log record. ok is false for any other command.
func apply(table *Table, w cmdArgs) (output string, ok bool) {
	k, at := w.key(), w.number("at", 0)
	switch w.d.Cmd {
	case "pop":
		offsets := w.offsets("got")
		from, next := int64(0), int64(0)
		if len(offsets) > 0 {
			from, next = offsets[0], offsets[len(offsets)-1]+1
		}
		return formatLow(applyLease(table, &entry.PopLease{
			Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Client: w.text("client", "c"),
			Attempt: w.text("attempt", ""), Order: w.d.HasArg("ordered"),
			From: w.number("from", from), Next: w.number("next", next), PopMillis: at,
			InvisibleMillis: w.number("for", 1000), Offsets: offsets,
		})), true
	case "ack":
		r := entry.PopAcks{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, AtMillis: at}
		for _, offset := range w.offsets("n") {
			r.Acks = append(r.Acks, w.ack(offset))
		}
		return formatLow(table.Ack(&r)), true
	case "change":
		return formatLow(table.Change(&entry.PopChange{
			Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Client: w.text("client", "c"),
			PopAck: w.ack(w.number("n", 0)), AtMillis: at, InvisibleMillis: w.number("for", 1000),
		})), true
	case "revive":
		r := entry.PopRevive{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Start: w.number("start", 0),
			PopMillis: w.number("pop", 0), AtMillis: at}
		for _, offset := range w.offsets("n") {
			r.Messages = append(r.Messages, entry.Revived{Offset: offset, To: entry.ToRetry})
		}
		return formatLow(table.Revive(&r)), true
	case "send-back":
		return formatError(table.SendBack(&entry.SentBack{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID,
			Offset: w.number("n", 0), To: entry.ToRetry}, w.number("low", 0))), true
	}
	return "", false
}

func formatLow(low int64, err error) string {
	if err != nil {
		return formatError(err)
	}
	return fmt.Sprintf("low %d", low)
}

func formatError(err error) string {
	switch e := err.(type) {
	case nil:
		return "ok"
	case *Rejection:
		return fmt.Sprintf("%d %s", e.Code, e.Text)
	}
	return "error: " + err.Error()
}

func query(table *Table, w cmdArgs) string {
	k, at := w.key(), w.number("at", 0)
	switch w.d.Cmd {
	case "can-pop":
		r, err := table.CanPop(k, int(w.number("max", 32)))
		if err != nil {
			return formatError(err)
		}
		return fmt.Sprintf("%d from %d, known %t", r.Messages, r.From, r.Known)
	case "can-pop-ordered":
		return formatPlan(table, k, at, w)
	case "can-ack":
		stale, err := table.CanAck(k, w.ack(w.number("n", 0)), w.number("low", 0))
		return formatCheck("", stale, err)
	case "can-change":
		pop, stale, err := tryChange(table, at, k, w.ack(w.number("n", 0)), w.number("low", 0))
		return formatCheck(fmt.Sprintf(", at %d", pop), stale, err)
	case "prune-sent-back":
		table.PruneSentBack(k, w.number("to", 0))
	case "reset":
		table.ResetQueue(k)
	case "delete-group":
		table.DropGroup(k.Group)
	case "delete-topic":
		table.DropTopic(k.Topic)
	case "is-sent-back":
		return fmt.Sprint(table.IsSentBack(k, w.number("n", 0)), table.SentBackIn(nil, k, 0, 100))
	case "due":
		return formatDue(table.Due(at, int(w.number("limit", 10))))
	case "drop-schedule":
		table.DropSchedule()
	case "restart": // simulate a restart of the replica
		return formatError(table.Restore(table.Save()))
	case "state":
		return formatState(table, k)
	default:
		return "unknown command"
	}
	return "ok"
}

func formatCheck(more string, stale bool, err error) string {
	if stale {
		return "stale"
	}
	if err != nil {
		return formatError(err)
	}
	return "ok" + more
}

func formatPlan(table *Table, k Key, at int64, w cmdArgs) string {
	o, err := table.PlanOrdered(at, k, w.text("attempt", ""), int(w.number("max", 4)), w.number("min-offset", 0))
	switch {
	case err != nil:
		return formatError(err)
	case o.Blocked:
		return fmt.Sprintf("blocked until %d", o.UntilMillis)
	}
	return fmt.Sprintf("pop time %d, redeliver %v, %d new from %d, known %t",
		o.PopMillis, o.Redeliveries, o.Messages, o.From, o.Known)
}

func formatDue(expired []Lease, unblocked []Key, next int64) string {
	var b strings.Builder
	for _, l := range expired {
		fmt.Fprintf(&b, "%s: expired lease (start %d, pop time %d, client %s) with offsets %v\n", l.Key, l.Start, l.PopMillis, l.Client, l.Offsets)
	}
	for _, k := range unblocked {
		fmt.Fprintf(&b, "%s: unblocked\n", k)
	}
	fmt.Fprintf(&b, "next %d", next)
	return b.String()
}

func formatState(table *Table, k Key) string {
	var b strings.Builder
	c := table.Counts()
	fmt.Fprintf(&b, "%d leases, %d in flight, %d sent back; popped %d, acked %d, changed %d, retried %d, dead %d, gone %d",
		c.Leases, c.InFlight, c.SentBack, c.Popped, c.Acked, c.Changed, c.Retried, c.DeadLettered, c.Gone)
	for _, s := range table.Group(k.Group) {
		fmt.Fprintf(&b, "\n%s: low %d, next %d, %d leases, %d in flight, %d sent back", s.Key, s.Low, s.Next, s.Leases,
			s.InFlight, s.SentBack)
		for _, l := range table.Leases(s.Key, 10) {
			fmt.Fprintf(&b, "\n  start %d, pop time %d, invisible %d ms, client %s: %v", l.Start, l.PopMillis, l.InvisibleMillis, l.Client,
				l.Offsets)
		}
	}
	return b.String()
}
