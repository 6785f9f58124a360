package backend

import (
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// EventPoster returns a function that records an event posted to the API, in the journal of b.
func EventPoster(b *groups.Replica) func(trail.Event) {
	return func(h trail.Event) {
		e := journal.Event{AtMicros: h.AtMicros, Kind: h.Kind, Topic: h.Topic, Group: h.Group, Text: h.Text, Count: 1,
			Detail: h.Detail}
		b.Journal.AddEvent(&e)
		b.Observer.Observe(&e)
		b.Journal.Flush() // before the API reports success
	}
}
