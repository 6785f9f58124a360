package node

import (
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/tracing/trail"
)

// post keeps an event that somebody told the console; nil: no trail is kept, so nobody would ever see it.
func (n *node) post() func(trail.Happening) {
	if n.trail == nil {
		return nil
	}
	return func(h trail.Happening) {
		notes := n.home().notes
		notes.AddEvent(&journal.Event{AtMicros: h.AtMicros, Kind: h.Kind, Topic: h.Topic, Group: h.Group, Text: h.Text,
			Count: 1, Detail: h.Detail})
		notes.Flush() // who posted it may rely on it
	}
}
