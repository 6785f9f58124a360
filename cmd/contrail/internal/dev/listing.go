package dev

import "github.com/contrailmq/contrail/broker/observe/inspect"

// A listing is a section that is being filled with the help of the broker's state.
type listing struct {
	section
	broker      brokerState
	brokerGroup string
	progress    map[string]map[queueName]inspect.GroupQueue // by consumer group, once it has been read
}

func newListing(title string, b brokerState) listing {
	return listing{section: section{title: title}, broker: b, brokerGroup: b.InspectNode().Broker,
		progress: map[string]map[queueName]inspect.GroupQueue{}}
}

// progressOf returns a group's progress in its queues. It returns nil if the group does not exist, or if it broadcasts.
func (l *listing) progressOf(group string) map[queueName]inspect.GroupQueue {
	queues, isRead := l.progress[group]
	if isRead {
		return queues
	}
	if g, exists := l.broker.InspectGroup(group); exists && !g.Broadcasts() {
		queues = map[queueName]inspect.GroupQueue{}
		for _, q := range g.Queues {
			queues[queueName{q.Topic, q.QueueID}] = q
		}
	}
	l.progress[group] = queues
	return queues
}

// maxKeyReads limits the messages that are read for one row, whose messages may all have the same key.
const maxKeyReads = 16

// addKeys names the first messages in word i of a set, if their row still needs examples.
func (l *listing) addKeys(r *row, name queueName, first int64, word uint64, i int64) {
	for ; word != 0 && r.needsKeys() && r.keyReads < maxKeyReads; word &= word - 1 {
		r.keyReads++
		offset := first + lowest(word, i)
		found, _ := l.broker.Read(l.brokerGroup, name.topic, name.id, offset, 1) // the row is true without examples
		if len(found) == 1 && found[0].QueueOffset() == offset {
			r.addKey(nameOf(found[0]))
		}
	}
}
