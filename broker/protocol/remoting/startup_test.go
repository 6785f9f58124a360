package remoting

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// An application that starts with many new groups gets them in a few log entries, not in two for each group.
func TestNewGroupsShareLogEntries(t *testing.T) {
	t.Parallel()
	const groups = 200
	leader := startTrio(t).leader()
	var consumers []string
	for i := range groups {
		consumers = append(consumers, fmt.Sprintf(`{"groupName":"new%d","messageModel":"CLUSTERING"}`, i))
	}
	before := leader.svc.Shard().Applied()
	leader.client().ok(wire.Heartbeat, `{"clientID":"app","consumerDataSet":[`+strings.Join(consumers, ",")+`]}`)
	for i := range groups {
		_, hasGroup := leader.svc.Admin.Group(fmt.Sprint("new", i))
		_, hasRetryTopic := leader.svc.Admin.Topic(fmt.Sprint("%RETRY%new", i))
		if !hasGroup || !hasRetryTopic {
			t.Fatalf("group %d exists: %v, and its retry topic: %v", i, hasGroup, hasRetryTopic)
		}
	}
	if entries := leader.svc.Shard().Applied() - before; entries > groups {
		t.Errorf("%d groups and their retry topics took %d entries", groups, entries)
	}
}

// Offset queries wait for the confirmation of the leader together, and do not hold up their connection meanwhile.
func TestOffsetQueriesDoNotBlockTheirConnection(t *testing.T) {
	t.Parallel()
	const queries = 50
	g := startTrio(t)
	leader := g.leader()
	leader.client().ok(wire.SendMessageV2, "hello", sendFields("orders")...)
	c, followers := leader.raw(), g.followers()

	resume := make(chan struct{})
	for _, f := range followers {
		paused := make(chan struct{})
		f.inbox <- func() { close(paused); <-resume }
		<-paused
	}
	for i := range int32(queries) {
		c.send(wire.JSON, i, wire.QueryConsumerOffset, "", "consumerGroup", "g", "topic", "orders", "queueId", "0")
	}
	c.send(wire.JSON, queries, wire.Heartbeat, `{"clientID":"producer"}`)
	first := c.read()
	close(resume)
	if first.Opaque != queries {
		t.Fatalf("the first response is to request %d, with code %d", first.Opaque, first.Code)
	}
	for range queries {
		if a := c.read(); a.Code != 0 || a.String("offset") != "0" {
			t.Fatalf("query %d: code %d, offset %q: %s", a.Opaque, a.Code, a.String("offset"), a.Remark)
		}
	}
}
