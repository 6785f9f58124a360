package service

import (
	"context"
	"testing"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

type fakeLayouts struct {
	version uint64
	encoded []byte
	unknown bool
}

func (l *fakeLayouts) Version() uint64 { return l.version }

func (l *fakeLayouts) Of(topic string) ([]byte, bool) {
	if topic != "orders" || l.unknown {
		return nil, !l.unknown
	}
	return l.encoded, true
}

func ordersWithIDFields(fields string) catalog.Topic {
	t := catalog.NewTopic("orders", 1)
	if fields != "" {
		t.Attributes = map[string]string{catalog.IDFields: fields}
	}
	return t
}

func idHistory(t *testing.T, s *Service) businessid.History {
	t.Helper()
	h, err := businessid.ParseHistory(s.Admin.Setting(businessid.HistoryPrefix + "orders"))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestEachMessageKeepsTheIDRuleOfItsTime(t *testing.T) {
	fs, ctx, c := vfs.NewMem(), context.Background(), core.NewClient(addr, "remoting")
	s := open(t, fs, "log")
	want := map[int64]string{} // by the position of the message's entry
	for _, step := range []struct {
		fields, rule string
		recreate     bool
	}{{"", "auto", false}, {"off", "off", false}, {"a;b.c", "a,b.c", false}, {"", "auto", true}, {"off", "off", true}} {
		if step.recreate && s.Admin.DeleteTopic(ctx, "orders") != nil {
			t.Fatal("cannot delete the topic")
		}
		if err := s.Admin.PutTopic(ctx, ordersWithIDFields(step.fields)); err != nil {
			t.Fatal(err)
		}
		position := ok(t, send(t, s, c, header("orders", "a", 0), "{}")).Position
		index, _, _ := s.Shard().Contains(position)
		if err := s.Shard().ReadEntry(index, func(r entry.Record) error { want[r.Pos] = step.rule; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	s.Close()
	s = open(t, fs, "log")
	defer s.Close()
	ruleAt := idHistory(t, s).Compile()
	for position, rule := range want {
		if got := ruleAt(position).String(); got != rule {
			t.Errorf("at position %d: got the rule %s, want %s", position, got, rule)
		}
	}
	if len(want) != 5 {
		t.Errorf("found %d of 5 entries", len(want))
	}
}

func TestSyncIDRules(t *testing.T) {
	ctx, layouts := context.Background(), &fakeLayouts{}
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.Layouts = layouts })
	defer s.Close()
	expect := func(when string, changes int, rule, layout string) {
		t.Helper()
		if err := s.Admin.SyncIDRules(ctx); err != nil {
			t.Fatal(err)
		}
		if h := idHistory(t, s); len(h.Changes) != changes || h.Latest().Rule != rule || string(h.Latest().Layout) != layout {
			t.Fatalf("%s: the history is %s", when, h.Encode())
		}
	}
	if err := s.store.Do(ctx, entry.KindTopicPut, ordersWithIDFields("sn")); err != nil {
		t.Fatal(err)
	}
	expect("after a leader that keeps no history", 1, "sn", "")

	const layout = `{"types":[{}],"default":0}`
	*layouts = fakeLayouts{version: 1, encoded: []byte(layout)}
	expect("with a schema", 2, "sn", layout)
	*layouts = fakeLayouts{version: 2, unknown: true}
	expect("while the schemas are unknown", 2, "sn", layout)
	*layouts = fakeLayouts{version: 3}
	expect("without the schema", 3, "sn", "")

	// The caller of a canceled change does not know its outcome. The history must end up with the topic's rule.
	canceled, cancel := context.WithCancel(ctx)
	cancel()
	_ = s.Admin.PutTopic(canceled, ordersWithIDFields("off"))
	if err := s.Admin.SyncIDRules(ctx); err != nil {
		t.Fatal(err)
	}
	if stored, _ := s.Admin.Topic("orders"); idHistory(t, s).Latest().Rule != stored.IDRule().String() {
		t.Errorf("the topic has the rule %s, and the history is %s", stored.IDRule(), idHistory(t, s).Encode())
	}
}
