package site

import (
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func must[E interface {
	comparable
	error
}](t *testing.T, err E) {
	t.Helper()
	if none := *new(E); err != none {
		t.Fatal(err)
	}
}

// The standby has been cut off for longer than the log's retention. The old primary lists whatever it still has, once.
func TestRemnantOutlivesRetention(t *testing.T) { synctest.Test(t, testRemnantOutlivesRetention) }

func testRemnantOutlivesRetention(t *testing.T) {
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	o := service.Options{Broker: "broker-a", StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"), FS: vfs.NewMem(), Dir: filepath.Join(dir, "log"),
		SegmentBytes: 64 << 10, RetentionAge: time.Minute, DeadLetterRetention: time.Hour, AutoCreateTopic: true, AutoCreateGroup: true, Log: log}
	east, err := service.Open(t.Context(), o)
	must(t, err)
	payments := catalog.NewTopic("payments", 1)
	payments.Attributes = map[string]string{catalog.KeepFor: "86400000"}
	must(t, east.Admin.PutTopic(t.Context(), payments))
	_, rejected := east.Admin.EnsureGroup(t.Context(), "billing")
	must(t, rejected)
	send := func(topic, key string, props ...string) service.Result {
		return admintest.SendWith(t, east, topic, append(props, message.PropKeys, key)...)
	}
	deadLetter := func(r service.Result) {
		done := make(chan *service.Error, 1)
		east.SendBack(service.NewClient(o.StoreHost, "remoting"), &service.SendBackRequest{Group: "billing", Position: r.Position, DelayLevel: -1},
			func(err *service.Error) { done <- err })
		must(t, <-done)
	}
	half := func(key string) service.Result {
		return send("payments", key, message.PropTranMsg, "true", message.PropProducerGroup, "pg")
	}
	commit := func(r service.Result) {
		done := make(chan *service.Error, 1)
		east.Transactions.End(&service.EndTxn{Client: service.NewClient(o.StoreHost, "remoting"), Group: "pg", Offset: r.QueueOffset,
			Position: r.Position, Decision: service.TxnCommit}, func(err *service.Error) { done <- err })
		must(t, <-done)
	}
	commit(half("inherited-commit"))
	send("payments", "inherited")
	inherited := send("orders", "inherited-failure")
	fork := east.Shard().End()
	fork.Pos = east.Shard().Log().EndPos()

	deadLetter(inherited)
	send("orders", "expired")
	send("payments", "kept")
	commit(half("committed"))
	deadLetter(send("payments", "kept-and-failed"))
	deadLetter(send("orders", "failed"))
	send("orders", "scheduled", message.PropTimerDelaySec, "7200")
	send("payments", "fired", message.PropTimerDelaySec, "1")
	recalled := send("orders", "recalled", message.PropTimerDelaySec, "7200")
	for start := east.Shard().Log().EndPos(); east.Shard().Log().FirstPos() <= start; time.Sleep(10 * time.Second) {
		send("bulk", "filler", "padding", strings.Repeat("x", 20_000))
	}
	_, rejected = east.Schedule.Recall(t.Context(), service.NewClient(o.StoreHost, "remoting"), "orders", recalled.RecallHandle)
	must(t, rejected)
	deadLetter(send("orders", "recent"))
	must(t, east.Admin.PutTopic(t.Context(), catalog.NewTopic("refunds", 1)))
	east.Close()

	store := &Store{Conf: &Config{Dir: dir, Nodes: []NodeConfig{{ID: 1}}}, Disk: osDisk{}, Log: log}
	a := &Agent{store: store, role: &Role{conf: store.Conf,
		self: Report{Standby: true, History: History{{Epoch: 1, Forced: true, Ends: map[string]shard.End{"broker-a": fork}}}}}}
	must(t, a.Configure("broker-a", &o))
	if _, err := service.Open(t.Context(), o); !errors.Is(err, shard.ErrForked) {
		t.Fatal(err)
	}
	tails, err := store.Tails()
	must(t, err)
	r := (&remoteTail{Tail: tails[0]}).remnant(store.ReadTail, fork, func(err error) { t.Error(err) })
	must(t, r.Scan())
	got := map[string]string{}
	must(t, r.Each(func(m *LostMessage) error {
		if m.Topic != "bulk" {
			got[m.Keys] += m.Topic + " " + m.Kind
		}
		return nil
	}))
	want := map[string]string{"kept": "payments normal", "kept-and-failed": "payments normal", "failed": "orders normal",
		"scheduled": "orders scheduled", "fired": "payments normal", "recalled": "orders withdrawn", "recent": "orders normal",
		"committed": "payments committed"}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(r.Changes)), func(text string) bool { return strings.Contains(text, "refunds") }) {
		t.Errorf("the new topic is not among %v", r.Changes)
	}
	if !r.Trimmed || !maps.Equal(got, want) {
		t.Errorf("trimmed: %v\ngot  %q\nwant %q", r.Trimmed, got, want)
	}
}

func TestAPrimaryYieldsToTheSiteThatHoldsTheCluster(t *testing.T) {
	for name, x := range map[string]struct {
		own    state
		other  Report
		yields bool
	}{
		"both new":                  {state{}, Report{Standby: true}, false},
		"empty primary":             {state{}, Report{Standby: true, Origin: 1}, true},
		"empty standby":             {state{Standby: true}, Report{Origin: 1}, false},
		"healthy pair":              {state{Origin: 1}, Report{Standby: true, Origin: 1}, false},
		"restored, standby is old":  {state{Origin: 2}, Report{Standby: true, Origin: 1}, false},
		"recreated, other promoted": {state{Origin: 2}, Report{Epoch: 1, Origin: 1}, true},
		"promoted, other recreated": {state{Origin: 1}, Report{Origin: 2}, false},
	} {
		if err := x.own.yields(&x.other); (err != nil) != x.yields {
			t.Errorf("%s: %v", name, err)
		}
	}
}
