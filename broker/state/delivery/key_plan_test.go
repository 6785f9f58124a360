package delivery

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// readKeys adds to a plan as many messages before end as it has room for. key returns a message's hash.
func readKeys(p *KeyPlan, end int64, key func(offset int64) uint64) {
	for from, to := p.Unread(0, end); from < to; from, to = p.Unread(0, end) {
		for ; from < to; from++ {
			p.Add(from, key(from), true)
		}
	}
}

func oneKey(int64) uint64 { return 0 }

func leaseByKey(t *testing.T, table *Table, offset int64) {
	t.Helper()
	r := newLease(0, offset, 1)
	r.Order, r.ByKey, r.From = true, true, 0
	if _, err := table.LeaseByKey(r, 0); err != nil {
		t.Fatal(err)
	}
}

func TestIdlePlansGiveUpTheirRoom(t *testing.T) {
	const size, now = 2 * MinLookAhead, 2 + idleMillis
	table := New(100)
	plan := func(group string) *KeyPlan {
		p := table.PlanByKey(Key{group, "t", 0}, 0, true)
		readKeys(p, size, oneKey)
		return p
	}
	idle, proposing, recent := plan("idle"), plan("proposing"), plan("recent")
	idle.Pick(1, "", 1, 0, size, false).Release()
	proposing.Pick(1, "", 1, 0, size, false)
	if recent.MayPick(now, "", 0, size, false); !idle.current() {
		t.Fatal("a plan was dropped although there is room")
	}
	table.planned = MaxLookAheadTotal
	unused, p := plan("unused"), plan("new")
	if p.size != MinLookAhead {
		t.Fatalf("%d messages beyond the total", p.size)
	}
	p.Pick(now, "", 1, 0, size, false).Release()
	for _, other := range []*KeyPlan{idle, proposing, recent, unused, p} {
		if other.current() == (other == idle) {
			t.Errorf("%s: kept is %t", other.key.Group, other.current())
		}
	}
	if want := MaxLookAheadTotal + 2*MinLookAhead - size; table.planned != want {
		t.Errorf("%d planned, want %d", table.planned, want)
	}
}

func TestLeaseLimitAllowsRedeliveriesByKey(t *testing.T) {
	table, again := New(100), newLease(0, 0, 1)
	leaseByKey(t, table, 0)
	table.leases, again.PopMillis = MaxLeases, 100_000
	p := table.ActivePlan(Key{"g", "t", 0})
	readKeys(p, 2, func(offset int64) uint64 { return uint64(offset) })
	pick := p.Pick(again.PopMillis, "", 2, 0, 2, false)
	if r, ok := errors.AsType[*Rejection](pick.Full); !ok || r.Code != CodeSystemBusy || len(pick.Messages) != 1 {
		t.Errorf("%+v", pick)
	}
	if err := pick.Check(again, 0); err != nil {
		t.Error(err)
	}
}

func TestCommitFreesTheLookAhead(t *testing.T) {
	table, k := New(100), Key{"g", "t", 0}
	key := func(o int64) uint64 { return uint64(o / MaxLookAhead) }
	leaseByKey(t, table, 0)
	readKeys(table.ActivePlan(k), MaxLookAhead+1, key)
	table.Pass(k, MaxLookAhead)
	p := table.ActivePlan(k)
	readKeys(p, MaxLookAhead+1, key)
	if pick := p.Pick(2, "", 1, 0, MaxLookAhead+1, false); len(pick.Messages) != 1 {
		h, _ := table.Head(k, -1)
		t.Errorf("nothing picked; limited %t, behind %d", p.limited, h.SameKey)
	}
}

func TestFollowerDropsItsPlanAfterARewind(t *testing.T) {
	table, k := New(100), Key{"g", "t", 0}
	may := func() bool {
		p := table.ActivePlan(k)
		readKeys(p, 2, func(o int64) uint64 { return uint64(o) })
		return p.MayPick(5, "", 0, 2, false)
	}
	leaseByKey(t, table, 0)
	if !may() {
		t.Fatal("offset 1 is not ready before the rewind")
	}
	leaseByKey(t, table, 1)
	may()
	if _, err := table.Ack(&entry.PopAcks{Group: "g", Topic: "t", Acks: []entry.PopAck{{PopMillis: 1}, {Start: 1, PopMillis: 2, Offset: 1}}}); err != nil {
		t.Fatal(err)
	}
	table.Pass(k, 0)
	leaseByKey(t, table, 0)
	if !may() {
		t.Error("offset 1 is ready, but the follower denies it")
	}
}
