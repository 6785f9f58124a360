package messages

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
)

// Previews returns the start of the bodies of a list's rows. A body that the user may not read does not fail the request, because
// the user has asked for the list and not for that body.
func Previews(c *call.Call, _ *call.None, in *api.MessageRefs) (*api.BodyPreviews, error) {
	if err := checkRefs(in); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout)
	defer cancel()
	var out api.BodyPreviews
	read, denied := map[string]int{}, map[string]int{} // messages by topic
	for _, ref := range in.Messages {
		preview := api.BodyPreview{Kind: api.PreviewMissing}
		switch v, stored := c.Store.At(ctx, ref.ID, ref.Position); {
		case !stored:
		case denied[string(v.Destination())] > 0 || c.MayRead(v.Destination()) != nil:
			denied[string(v.Destination())]++
			preview.Kind = api.PreviewDenied
		case masking.StateOf(v) == masking.BodyHidden:
			preview.Kind = api.PreviewMasked
		default:
			read[string(v.Destination())]++
			line := tailLine(v, "", c.Schemas.Of(v))
			preview = api.BodyPreview{Kind: line.Kind, Text: line.Text}
		}
		out.Previews = append(out.Previews, preview)
	}
	auditPreviews(audited.AuditRecord(c.Request), read, denied)
	return &out, nil
}

// auditPreviews names the topics in the request's one record. It leaves out the messages, so that the audit log can merge the
// records of a user scrolling through a list.
func auditPreviews(r *audit.Record, read, denied map[string]int) {
	topics := slices.Sorted(maps.Keys(read))
	if len(topics) == 1 {
		r.Resource = audit.Resource("topic", topics[0])
	} else {
		r.Detail("topics", strings.Join(topics, " "))
	}
	r.Detail("deniedTopics", strings.Join(slices.Sorted(maps.Keys(denied)), " "))
	if len(read) == 0 && len(denied) > 0 {
		r.Outcome, r.Reason = audit.Denied, "the user may not read these messages"
	}
}
