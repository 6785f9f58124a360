package txn

import (
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

func storedHalf(t *testing.T, offset int64, props ...string) message.View {
	t.Helper()
	var run []byte
	for i := 0; i < len(props); i += 2 {
		run = message.AppendProperty(run, props[i], props[i+1])
	}
	host := netip.MustParseAddrPort("10.0.0.1:10911")
	b := message.Append(nil, &message.Draft{
		Topic: []byte(HalfTopic), Body: []byte("paid"), Properties: run, SysFlag: message.FlagTxMask & 4, BornTime: 7,
		BornHost: host, StoreHost: host,
	})
	message.Place(b, 0, offset, 4711, 8)
	v, err := message.Parse(b)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// A committed half message becomes the message that its producer sent. A discarded one keeps its properties and moves
// to DiscardTopic.
func TestFinalMessage(t *testing.T) {
	v := storedHalf(t, 5, message.PropTranMsg, "true", message.PropKeys, "k", message.PropRealTopic,
		"orders", message.PropRealQueueID, "3")
	d, err := FinalMessage(v, entry.TxnCommit)
	if err != nil {
		t.Fatal(err)
	}
	if run := message.PropertyMap(d.Properties); string(d.Topic) != "orders" || d.QueueID != 3 ||
		d.PreparedOffset != 5 || d.SysFlag != message.FlagTxCommit || len(run) != 1 || run[message.PropKeys] != "k" {
		t.Errorf("wrong committed message: topic %s, queue %d, prepared offset %d, flags %d, properties %v",
			d.Topic, d.QueueID, d.PreparedOffset, d.SysFlag,
			run)
	}
	d, err = FinalMessage(v, entry.TxnDiscarded)
	if run := message.PropertyMap(d.Properties); err != nil || string(d.Topic) != DiscardTopic || d.QueueID != 0 ||
		d.PreparedOffset != 5 || d.SysFlag != 0 || run[message.PropRealTopic] != "orders" {
		t.Errorf("wrong discarded message: topic %s, queue %d, prepared offset %d, flags %d, properties %v; error: %v",
			d.Topic, d.QueueID, d.PreparedOffset,
			d.SysFlag, run, err)
	}
}

// A half message without a valid real topic and queue cannot be committed, but it can be discarded.
func TestHalfMessageWithoutRealTopic(t *testing.T) {
	for _, props := range [][]string{{}, {message.PropRealTopic, "orders"}, {message.PropRealQueueID, "1"},
		{message.PropRealTopic, "orders", message.PropRealQueueID, "first"}} {
		v := storedHalf(t, 0, props...)
		if _, err := FinalMessage(v, entry.TxnCommit); err == nil {
			t.Errorf("a half message with properties %q was committed", props)
		}
		if _, err := FinalMessage(v, entry.TxnDiscarded); err != nil {
			t.Errorf("discarding a half message with properties %q: %v", props, err)
		}
	}
}

// The leader decides to discard a half message because of its age, and its clock then steps back before the entry is
// built. The message must stay open. A message that has used up its checks is discarded regardless of its age.
func TestClockStepBackPreventsDiscard(t *testing.T) {
	table, s := New(), DefaultSettings()
	h := HalfOf(storedHalf(t, 0, message.PropRealTopic, "orders", message.PropRealQueueID, "1"))
	if err := table.Put(&h); err != nil {
		t.Fatal(err)
	}
	w := s.DiscardRequest(&h)
	late := h.StoredMillis + s.MaxAgeMillis
	if _, _, err := table.CanEnd(late-1, 0, w); err == nil {
		t.Error("the half message was discarded before it reached the maximum age")
	}
	if _, _, err := table.CanEnd(late, 0, w); err != nil {
		t.Error(err)
	}
	h.Checks = s.ChecksMax
	if _, _, err := table.CanEnd(h.StoredMillis+1, 0, s.DiscardRequest(&h)); err != nil {
		t.Error(err)
	}
}
