package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/messages"
)

// Each response lists the new messages in order, and counts those that it omits.
func TestTopicTail(t *testing.T) {
	c := newConsole(t, nil)
	put := func(from, to int64) {
		for i := from; i < to; i++ {
			c.broker.store(100+i, i, 0, fmt.Append(nil, "body ", i), "KEYS", "k1 k2", "TAGS", "paid", "UNIQ_KEY",
				fmt.Sprint("ID", i))
		}
		c.broker.topics["orders"] = inspect.Topic{Name: "orders", Queues: []inspect.Queue{{Broker: "broker-a",
			Max: to}}}
	}
	tail := func(query string) api.TopicTail {
		t.Helper()
		return decode[api.TopicTail](t, c.get(t, "/api/v1/topics/orders/tail"+query))
	}
	put(0, 30)
	first := tail("")
	if len(first.Messages) != messages.TailFirst || first.Stored != 0 || first.Messages[0].ID != "ID10" ||
		first.Messages[messages.TailFirst-1].ID != "ID29" {
		t.Fatalf("%+v", first)
	}
	if m := first.Messages[0]; m.Text != "body 10" || m.Kind != "text" || len(m.Keys) != 2 || m.Tag != "paid" ||
		m.Broker != "broker-a" || m.Bytes != 7 {
		t.Errorf("%+v", m)
	}
	if none := tail("?after=" + first.Next); len(none.Messages) != 0 || none.Stored != 0 {
		t.Errorf("%+v", none)
	}
	put(30, 45)
	next := tail("?limit=10&after=" + first.Next)
	if len(next.Messages) != 10 || next.Stored != 15 || next.Messages[0].ID != "ID35" || next.Messages[9].ID != "ID44" {
		t.Errorf("%+v", next)
	}
	c.broker.store(145, 45, 0, []byte("\x00\x01"))
	c.broker.store(146, 46, 0, []byte(strings.Repeat("ü", messages.TailTextBytes)))
	c.broker.topics["orders"] = inspect.Topic{Name: "orders", Queues: []inspect.Queue{{Broker: "broker-a", Max: 47}}}
	last := tail("?after=" + next.Next)
	if len(last.Messages) != 2 || last.Messages[0].Kind != "binary" || last.Messages[0].Text != "" ||
		last.Messages[1].Text != strings.Repeat("ü", messages.TailTextBytes/2) || len(last.Messages[0].ID) != 32 {
		t.Errorf("%+v", last)
	}
	charsettest.DeclareBodies(t, "gbk")
	// The preview of this GBK body ends in the middle of a character.
	c.broker.store(147, 47, 0, []byte("a"+strings.Repeat("\xd5\xc5", messages.TailTextBytes)))
	c.broker.topics["orders"] = inspect.Topic{Name: "orders", Queues: []inspect.Queue{{Broker: "broker-a", Max: 48}}}
	if gbk := tail("?after=" + last.Next); len(gbk.Messages) != 1 || gbk.Messages[0].Text != "a"+strings.Repeat("张", messages.TailTextBytes/2-1) {
		t.Errorf("%+v", gbk)
	}
	if b := messages.DisplayBody(c.broker.stored[147], nil); b.Encoding != "GBK" || !strings.HasPrefix(b.Text, "a张") || b.Hex[:6] != "61d5c5" {
		t.Errorf("got %s %.10q, hex %.6s", b.Encoding, b.Text, b.Hex)
	}
	wantProblem(t, c.get(t, "/api/v1/topics/orders/tail?after=x"), 400, "after")
	wantProblem(t, c.get(t, "/api/v1/topics/none/tail"), 404, "none")
}

// Tailing a LITE topic requires the name of a lite topic. A recreated lite topic starts from the beginning.
func TestTailLiteTopic(t *testing.T) {
	c := newConsole(t, nil)
	c.broker.topics["chats"] = inspect.Topic{Name: "chats", Attributes: map[string]string{"message.type": "LITE"},
		Queues: []inspect.Queue{{Broker: "broker-a"}}}
	put := func(id int32, from, to int64) {
		for i := from; i < to; i++ {
			v := newMessage("chats", 0, []byte("x"), []string{"UNIQ_KEY", fmt.Sprint("ID", id, "-", i)})
			message.Place(v, id, i, int64(id)*100+i, 1_700_000_000_005)
			c.broker.stored[int64(id)*100+i] = v
		}
		c.broker.lites = map[string][]inspect.Queue{"chats/anna": {{Broker: "broker-a", ID: id, Max: to}}}
	}
	next := ""
	tail := func(want ...string) {
		t.Helper()
		got := decode[api.TopicTail](t, c.get(t, "/api/v1/topics/chats/tail?lite=anna&after="+next))
		next = got.Next
		var ids []string
		for _, m := range got.Messages {
			ids = append(ids, m.ID)
		}
		if !slices.Equal(ids, want) {
			t.Errorf("%v, expected %v", ids, want)
		}
	}
	tail()
	put(message.LiteQueues, 0, 2)
	tail("ID1048576-0", "ID1048576-1")
	tail()
	put(message.LiteQueues, 2, 3)
	tail("ID1048576-2")
	put(message.LiteQueues+1, 0, 1)
	tail("ID1048577-0")
	wantProblem(t, c.get(t, "/api/v1/topics/chats/tail"), 400, "lite")
	wantProblem(t, c.get(t, "/api/v1/topics/chats/tail?lite=anna&after=1-"), 400, "after")
}

// A test message is sent once, and an unknown outcome is reported as such.
func TestSendMessage(t *testing.T) {
	o := &fakeOperator{}
	c := newConsole(t, withOperator(o))
	body := `{"body":"hello","keys":"k1","tag":"paid","delayMillis":30000}`
	if s := decode[api.SentMessage](t, post(c, "/topics/orders/send", body)); s.ID != "NEW1" || s.QueueOffset != 4 ||
		len(o.calls) != 1 || o.calls[0] != `send orders "hello" k1 paid 30000` {
		t.Errorf("%+v, calls %q", s, o.calls)
	}
	if !strings.Contains(c.log.String(), "send message") {
		t.Error("the send was not logged")
	}
	o.err = rejection{13, "msg body length limit 4194304B"}
	wantProblem(t, post(c, "/topics/orders/send", body), 409, "4194304")
	o.err = errors.New("connection reset")
	wantProblem(t, post(c, "/topics/orders/send", body), 502, "may or may not have been stored")
	wantProblem(t, post(c, "/topics/ordres/send", body), 404, "ordres")
}
