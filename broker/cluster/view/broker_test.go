package view

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
)

// A gRPC client is registered in every broker group of a node but is listed once. Each connection of a remoting client
// is listed separately.
func TestClientListMergesBrokerGroups(t *testing.T) {
	var l clientList
	l.add([]inspect.Client{
		{ClientID: "g", Addr: "1:1", Protocol: "grpc", ConnectedAt: 5, LastHeartbeat: 10,
			ProducerOf: []string{"orders"}, ConsumerOf: []string{}},
		{ClientID: "r", Addr: "2:2", Protocol: "remoting"},
	})
	l.add([]inspect.Client{
		{ClientID: "r", Addr: "2:3", Protocol: "remoting"},
		{ClientID: "g", Addr: "1:1", Protocol: "grpc", ConnectedAt: 4, LastHeartbeat: 12,
			ProducerOf: []string{"money", "orders"}, ConsumerOf: []string{}},
	})
	if len(l.clients) != 3 {
		t.Fatalf("%+v", l.clients)
	}
	if g := l.clients[0]; g.ConnectedAt != 4 || g.LastHeartbeat != 12 ||
		!slices.Equal(g.ProducerOf, []string{"money", "orders"}) {
		t.Errorf("%+v", g)
	}
}

func TestNewestClientDetailWins(t *testing.T) {
	known := func(heartbeat, given int64, protocol, group string) inspect.ClientDetail {
		d := inspect.ClientDetail{Client: inspect.Client{Protocol: protocol, LastHeartbeat: heartbeat,
			ConsumerOf: []string{group}}, Consumes: []inspect.Consuming{{Group: group}}}
		if given > 0 {
			d.Settings = &inspect.ClientSettings{GivenAt: given}
		}
		return d
	}
	for name, x := range map[string]struct {
		a, b             inspect.ClientDetail
		heartbeat, given int64
		consumes         string
		of               int
	}{
		"both":                            {known(1, 7, "grpc", "a"), known(2, 8, "grpc", "b"), 2, 8, "b", 2},
		"older record has newer settings": {known(1, 9, "grpc", "a"), known(2, 8, "grpc", "b"), 2, 9, "b", 2},
		"only one record has settings":    {known(1, 7, "grpc", "a"), known(2, 0, "grpc", "b"), 2, 7, "b", 2},
		"remoting connections":            {known(1, 0, "remoting", "a"), known(2, 0, "remoting", "b"), 2, 0, "b", 1},
	} {
		for _, d := range []inspect.ClientDetail{newest(x.a, x.b), newest(x.b, x.a)} {
			given := int64(0)
			if d.Settings != nil {
				given = d.Settings.GivenAt
			}
			if d.Client.LastHeartbeat != x.heartbeat || given != x.given || d.Consumes[0].Group != x.consumes ||
				len(d.Client.ConsumerOf) != x.of {
				t.Errorf("%s: %+v", name, d)
			}
		}
	}
}

// A consumer group's lag and dead letters are summed over the leaders of the broker groups. Followers contribute only
// the group's name.
func TestGroupLagMergesBrokerGroups(t *testing.T) {
	led := func(broker string, lag, deletes int64) inspect.GroupLag {
		return inspect.GroupLag{Leads: true, DeletesAt: deletes, Deleted: 1,
			Dead: []inspect.Dead{{Broker: broker, Total: 2}}, Group: inspect.Group{
				Name: "billing", LagMessages: lag, OldestReady: deletes, Consistent: true, Members: []inspect.Member{{ClientID: "c"}},
				Queues: []inspect.GroupQueue{{Broker: broker, Topic: "orders", Lag: lag}}}}
	}
	all := manage.Merged([]inspect.GroupLag{{Group: inspect.Group{Name: "billing", Consistent: true}}, led("a", 3, 900),
		led("b", 4, 700), {Group: inspect.Group{Name: "other", Consistent: true}}},
		func(s *inspect.GroupLag) string { return s.Name }, manage.AddGroupLag)
	if len(all) != 2 {
		t.Fatalf("%+v", all)
	}
	if s := all[0]; !s.Leads || s.LagMessages != 7 || len(s.Queues) != 2 || len(s.Members) != 1 || s.DeletesAt != 700 ||
		s.OldestReady != 700 || s.Deleted != 2 || len(s.Dead) != 2 || !s.Consistent {
		t.Errorf("%+v", s)
	}
	if all[1].Leads || all[1].Name != "other" {
		t.Errorf("%+v", all[1])
	}
}
