package previews

import (
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/diagnostics/preview"
)

// The same random sends go to a topic that deduplicates and to one that does not. The preview of the latter must have the
// counts that the log records for the former.
func TestDedupPreviewMatchesTheBroker(t *testing.T) {
	for _, by := range []string{message.PropUniqKey, message.PropKeys, "pay"} {
		synctest.Test(t, func(t *testing.T) { compareDedupPreview(t, by) })
	}
}

func compareDedupPreview(t *testing.T, by string) {
	const sends = 300
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	s, err := service.Open(t.Context(), core.Options{Cluster: "c", Broker: "a", NodeID: "1", StoreHost: host, FS: vfs.NewMem(),
		Dir: "log", SegmentBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	topics := []catalog.Topic{catalog.NewTopic("off", 4), catalog.NewTopic("on", 4)}
	topics[1].Attributes = map[string]string{catalog.DedupWindow: "5000", catalog.DedupBy: by}
	for _, topic := range topics {
		if err := s.Admin.PutTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range sends {
		var props []byte
		for _, name := range []string{message.PropUniqKey, message.PropKeys, "pay", "region", "traceparent", message.PropDelay} {
			props = message.AppendProperty(props, name, strconv.Itoa(random.IntN(2)))
		}
		body := []byte{byte(random.IntN(2))}
		for _, topic := range topics {
			b, done := s.Batch(core.NewClient(host, "remoting")), make(chan struct{})
			b.Add(&service.SendHeader{Topic: []byte(topic.Name), QueueID: -1, Properties: props}, body, service.Token{})
			b.Submit(func(*service.Batch) { close(done) })
			<-done
		}
		time.Sleep(300 * time.Millisecond)
	}

	want := map[string]int{"dedup.dropped sends": sends, "dedup.changed messages": 0}
	if _, err := s.Shard().Read(1, 1<<30, func(r entry.Record) error {
		b, _ := entry.Decode(r.Data)
		return b.Commands(func(_ entry.Kind, body []byte) error {
			for r := range entry.DroppedRepeats(body) {
				if want["dedup.dropped messages"]++; r.Changed {
					want["dedup.changed messages"]++
				}
			}
			return nil
		})
	}); err != nil || want["dedup.dropped messages"] == 0 || (want["dedup.changed messages"] == 0) != (by == message.PropUniqKey) {
		t.Fatalf("by %s: the log has %v, %v", by, want, err)
	}
	p := preview.SettingsPreview{ToMicros: time.Now().UnixMicro()}
	p.Dedup(t.Context(), func(q inspect.RangeQuery) []inspect.Range {
		r, err := s.Inspect.OpenRange(q)
		if err != nil {
			t.Fatal(err)
		}
		return []inspect.Range{{RangeInfo: r.RangeInfo, Next: r.Next}}
	}, preview.DedupSettings{Topic: "off", By: by, Window: 5 * time.Second})
	got := map[string]int{}
	for _, e := range p.Effects {
		for field, value := range e.Values {
			got[e.Code+" "+field], _ = strconv.Atoi(value)
		}
	}
	for key, n := range want {
		if got[key] != n {
			t.Errorf("by %s: %s is %d, want %d", by, key, got[key], n)
		}
	}
}
