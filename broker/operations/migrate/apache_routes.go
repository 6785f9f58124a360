package migrate

import (
	"encoding/json"
	"slices"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// closeApache makes the topic read-only on the Apache brokers.
func (m *move) closeApache() error {
	brokers, _ := m.senders(m.name)
	open := 0
	for _, b := range brokers {
		if b.topics[m.name].TakesSends() {
			open++
		}
		if err := m.remember(b, m.name); err != nil {
			return err
		}
	}
	err := m.store()
	if err == nil && m.Ordered && open > 1 {
		err = m.switchRoute(brokers, catalog.PermWrite)
	}
	for _, b := range brokers {
		if c := b.topics[m.name]; err == nil {
			err = b.setPerm(c, c.Perm&^catalog.PermWrite)
		}
	}
	return err
}

// openApache undoes closeApache.
func (m *move) openApache() error {
	brokers, _ := m.senders(m.name)
	brokers = slices.DeleteFunc(brokers, func(b *server) bool {
		_, changed := m.Registry.Current().Get(kindUndo, undoName(m.name, b.name))
		return !changed || m.Ordered && m.Narrow != "" && b.name != m.Narrow
	})
	err := m.store()
	if err == nil && m.Ordered && len(brokers) > 1 {
		err = m.switchRoute(brokers, 0)
	}
	for _, b := range brokers {
		if err == nil {
			err = m.restore(b, m.name)
		}
	}
	return err
}

// switchRoute gives several brokers their original permission, less some bits, in one step on each name server. A producer
// that saw only some of them change would map its keys to other queues. Version 4 can only remove them all from
// the route, and they then register again.
func (m *move) switchRoute(brokers []*server, without int32) error {
	var route namesrv.Route
	for _, b := range brokers {
		c := m.original(b, m.name)
		route.Queues = append(route.Queues, namesrv.QueueData{Broker: b.name, Perm: c.Perm &^ without, ReadQueues: c.ReadQueues,
			WriteQueues: c.WriteQueues, SysFlag: c.SysFlag})
	}
	body, err := json.Marshal(route)
	for _, n := range m.nameServers {
		if err == nil && m.Narrow != "" {
			_, err = n.do(wire.DeleteTopicInNameServer, nil, "topic", m.name, "clusterName", m.src.Cluster)
		} else if err == nil {
			_, err = n.do(wire.RegisterTopic, body, "topic", m.name)
		}
	}
	return err
}
