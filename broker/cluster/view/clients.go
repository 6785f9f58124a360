package view

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
)

// InspectClients implements metrics.Source. It lists only the connections to this node.
func (c *Broker) InspectClients() []inspect.Client {
	var all clientList
	for _, b := range c.Groups.All() {
		all.add(b.Svc.Inspect.Clients())
	}
	return all.clients
}

// clientList merges the client lists of several broker groups. It has one entry for each remoting connection
// and each gRPC client, although those of the external listener and of gRPC are registered in every broker group.
type clientList struct {
	clients []inspect.Client
	index   map[[2]string]int // in clients, by client ID and, for remoting, address
}

func (l *clientList) add(clients []inspect.Client) {
	for _, k := range clients {
		key := [2]string{k.ClientID, k.Addr}
		if k.Protocol == "grpc" {
			key[1] = ""
		}
		if i, known := l.index[key]; known {
			addClient(&l.clients[i], &k)
			continue
		}
		if l.index == nil {
			l.index = map[[2]string]int{}
		}
		l.index[key] = len(l.clients)
		l.clients = append(l.clients, k)
	}
}

func addClient(to, from *inspect.Client) {
	to.ConnectedAt, to.LastHeartbeat = min(to.ConnectedAt, from.ConnectedAt), max(to.LastHeartbeat, from.LastHeartbeat)
	to.ProducerOf, to.ConsumerOf = manage.Union(to.ProducerOf, from.ProducerOf),
		manage.Union(to.ConsumerOf, from.ConsumerOf)
}

// InspectClient implements server.Broker. It returns the most recent data from any broker group.
func (c *Broker) InspectClient(id, addr string) (d inspect.ClientDetail, found bool) {
	for _, b := range c.Groups.All() {
		one, ok := b.Svc.Inspect.Client(id, addr)
		switch {
		case ok && found:
			d = newest(d, one)
		case ok:
			d, found = one, true
		}
	}
	return d, found
}

// newest returns the record with the later heartbeat, combined with the more recent settings. For a gRPC client it
// also keeps the earlier connection time and merges the producer and consumer lists.
func newest(a, b inspect.ClientDetail) inspect.ClientDetail {
	if b.Client.LastHeartbeat > a.Client.LastHeartbeat {
		a, b = b, a
	}
	if b.Client.Protocol == "grpc" && a.Client.Protocol == "grpc" {
		addClient(&a.Client, &b.Client)
	}
	if a.Settings == nil || b.Settings != nil && b.Settings.GivenAt > a.Settings.GivenAt {
		a.Settings = b.Settings
	}
	return a
}
