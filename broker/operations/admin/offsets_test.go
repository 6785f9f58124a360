package admin

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin/admintest"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// When a topic is extended to another broker group, an offline consumer group starts there at the first message.
func TestInitOffsets(t *testing.T) {
	brokers, services := []inspect.BrokerGroup{}, []*service.Service{}
	for _, name := range []string{"old", "new"} {
		addr, svc := admintest.StartBroker(t)
		brokers = append(brokers, inspect.BrokerGroup{Name: name, Members: []inspect.BrokerMember{{Addr: addr}}})
		services = append(services, svc)
		if err := svc.Admin.PutTopic(t.Context(), catalog.NewTopic("shipments", 2)); err != nil {
			t.Fatal(err)
		}
	}
	services[0].Offsets.Commit(entry.Offset{Group: "billing", Topic: "shipments"}, nil)
	topic := catalog.NewTopic("shipments", 2)
	if err := InitOffsets(brokers, "old", &brokers[1], &topic); err != nil {
		t.Fatal(err)
	}
	queues := 0
	g, _ := services[1].Inspect.Group("billing")
	for _, q := range g.Queues {
		if q.Topic == "shipments" && q.Committed == 0 {
			queues++
		}
	}
	if queues != 2 {
		t.Errorf("got offset 0 in %d queues, want 2: %+v", queues, g.Queues)
	}
}
