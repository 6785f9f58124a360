package node

import (
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// eventPoster returns a function that records an event posted to the API, or nil if the trail is off.
func (n *node) eventPoster() func(trail.Event) {
	if n.trail == nil {
		return nil
	}
	return func(h trail.Event) {
		notes := n.groups.Meta().Journal
		e := journal.Event{AtMicros: h.AtMicros, Kind: h.Kind, Topic: h.Topic, Group: h.Group, Text: h.Text, Count: 1,
			Detail: h.Detail}
		notes.AddEvent(&e)
		n.diagnosis.inbox.Observe(&e)
		notes.Flush() // before the API reports success
	}
}
