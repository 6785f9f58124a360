package messages

import (
	"context"
	"errors"
	"net/http"

	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

// ReadValue sets the key of a stop that is a business ID from the log. It leaves the key empty if the log no longer has the message.
func (s *Stopped) ReadValue(stop *flows.Stop) error {
	if stop.Field == "" {
		return nil
	}
	m := stop.Message(s.Row.From.Topic)
	value, err := s.values.Value(s.Ctx, &m, m.IDs.Hashes[0])
	if err != nil && !errors.Is(err, call.ErrIDExpired) {
		return &call.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the business IDs from the log", Detail: call.Clip(err.Error()),
			Next: "try again, or check the broker groups in the cluster's status", Cause: err}
	}
	stop.Key = value
	return nil
}

// showValues reads the business IDs of a list, and adds notes if some cannot be shown or are unknown.
func showValues(found *Stopped, list *api.StoppedKeys) error {
	expired, unread := 0, false
	for i := range list.Keys {
		if err := found.ReadValue(&list.Keys[i]); err != nil {
			if found.Ctx.Err() != nil {
				return err
			}
			unread = true // the list is still useful, because it has the message IDs
			break
		}
		if list.Keys[i].Key == "" {
			expired++
		}
	}
	if expired > 0 {
		list.Notes = append(list.Notes, api.NewFlowNote("values-expired", "keys", expired))
	}
	if unread {
		list.Notes = append(list.Notes, api.NewFlowNote("values-unread"))
	}
	list.Notes = append(list.Notes, unindexedNotes(&found.Row)...)
	return nil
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
		if m := &shape.Message; !m.Hidden() && new(trail.FollowUp).MayCarryMore(m) {
			lacking += shape.Count
		}
	})
	if err != nil || lacking == 0 {
		return nil
	}
	return []api.FlowNote{api.NewFlowNote("unindexed-earlier", "messages", lacking, "topic", topic)}
}
