package messages

import (
	"context"
	"errors"
	"net/http"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// ReadValue sets the key of a stop that is a business ID from the log. It leaves the key empty if the log no longer has the message.
func (s *Stopped) ReadValue(stop *flows.Stop) error {
	if stop.Field == "" {
		return nil
	}
	m := stop.Message(s.Row.From.Topic)
	value, err := s.values.Value(s.Ctx, &m, m.IDs.Hashes[0])
	if errors.Is(err, call.ErrIDExpired) {
		s.expired++
	} else if err != nil {
		return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the business IDs from the log", Detail: problem.Clip(err.Error()),
			Next: "try again, or check the broker groups in the cluster's status", Cause: err}
	}
	stop.Key = value
	return nil
}

// Notes says how many of the values that were read have expired, and which messages could not be followed.
func (s *Stopped) Notes() (notes []api.FlowNote) {
	if s.expired > 0 {
		notes = append(notes, api.NewFlowNote("values-expired", "keys", s.expired))
	}
	if s.isSample {
		notes = append(notes, api.NewFlowNote("twice-sample"))
	}
	notes = append(notes, gapNotes(&s.Survey.Coverage)...)
	return append(notes, unindexedNotes(&s.Row)...)
}

// showValues reads the business IDs of a list, and sets its notes.
func showValues(found *Stopped, list *api.StoppedKeys) (err error) {
	for i := 0; i < len(list.Keys) && err == nil; i++ {
		err = found.ReadValue(&list.Keys[i])
	}
	list.Notes = found.Notes()
	if err != nil && found.Ctx.Err() == nil { // the list is still useful, because it has the message IDs
		list.Notes = append(list.Notes, api.NewFlowNote("values-unread"))
		return nil
	}
	return err
}

// unindexedNotes says which messages of a step could not be followed, and offers the scan.
func unindexedNotes(r *flows.Row) (notes []api.FlowNote) {
	if u := r.Unindexed; u.Earlier > 0 {
		notes = append(notes, api.NewFlowNote("unindexed-earlier", "messages", u.Earlier, "topic", r.From.Topic))
	}
	if u := r.Unindexed; u.Later > 0 {
		notes = append(notes, api.NewFlowNote("unindexed-later", "messages", u.Later, "topic", r.Step.Topic, "until", u.UntilMicros))
	}
	return notes
}

// unindexedObstacle returns a note if a topic may be in no flow only because its business IDs are not in the trail.
func unindexedObstacle(ctx context.Context, c *call.Call, out *api.Flows, topic string) []api.FlowNote {
	if !c.IndexesIDs() {
		return []api.FlowNote{api.NewFlowNote("read-index-off")}
	}
	if topic == "" {
		return nil
	}
	var lacking uint64
	err := c.Trail.StepShapes(ctx, out.FromMicros, out.ToMicros, []string{topic}, func(shape *trail.StepShape) {
		if m := &shape.Message; !m.Hidden() && new(followup.Expectation).MayCarryMore(m) {
			lacking += shape.Count
		}
	})
	if err != nil || lacking == 0 {
		return nil
	}
	return []api.FlowNote{api.NewFlowNote("unindexed-earlier", "messages", lacking, "topic", topic)}
}
