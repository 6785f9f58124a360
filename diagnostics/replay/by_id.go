package replay

import (
	"context"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxKeyFields limits the fields in which a value is tried.
const maxKeyFields = 16

// selectByID selects the messages that have the selection's key as a business ID, if no selected message has it as its key or the
// user has named a field. The value must not be stored, and an older node that runs the job knows nothing of business IDs. The plan
// therefore gets a selection of the messages' own IDs.
func (s *Sources) selectByID(ctx context.Context, p *Plan) error {
	j := &p.Job
	sel := &j.Request.Selection
	name := sel.KeyField
	if sel.Key == "" || idmatch.MeansKeys(name) || name == "" && len(p.Messages) > 0 || s.Trail.IDHasher() == nil {
		return nil
	}
	p.SearchedIDs = true
	counts, err := s.Trail.CountByField(ctx, trail.Query{Key: sel.Key, ToMicros: sel.ToMicros})
	if err != nil {
		return err
	}
	var fields []string
	for _, c := range counts {
		if slices.Contains(j.Topics, c.Topic) && !slices.Contains(fields, c.Field) {
			fields = append(fields, c.Field)
		}
	}
	if name != "" {
		fields = idmatch.Named(name, fields)
	}
	slices.SortFunc(fields, idmatch.Compare)
	if len(fields) > maxKeyFields {
		return &idmatch.AmbiguousError{Fields: fields}
	}
	var selected []trail.Message
	var matches []idmatch.Match
	seen := map[cursor]bool{}
	for _, field := range fields { // a message counts for its best field
		found, err := s.selectStored(ctx, j, sel, field, nil)
		if err != nil {
			return err
		}
		for _, m := range found.Messages {
			if at := cursorOf(&m); !seen[at] {
				seen[at], selected = true, append(selected, m)
				matches = append(matches, idmatch.Match{Topic: m.UserTopic(), Field: field, HasKeys: len(m.Keys) > 0})
			}
		}
	}
	if name != "" && name != trail.AnyField {
		expired, err := s.RestoreIDs(ctx, p.Messages, sel.Key, name)
		if err != nil {
			return err
		}
		p.Unchecked = expired > 0
		for _, m := range p.Messages {
			if own := idmatch.Named(name, idmatch.FieldsOf(&m, sel.Key, s.Trail.IDHasher())); len(own) > 0 {
				selected, matches = append(selected, m), append(matches, idmatch.Match{Topic: m.UserTopic(), Field: own[0], HasKeys: true})
			}
		}
	}
	if fields, err = idmatch.Choose(sel.Key, name, matches); err != nil {
		return err
	}
	if name == trail.AnyField {
		selected = append(selected, p.Messages...)
	}
	if p.Messages = newestCopies(selected); len(p.Messages) == 0 {
		p.NoSuchID = name != "" || len(counts) > 0
		return nil
	}
	if len(p.Messages) > MaxIDs {
		return invalid("%d messages have this value in %s, and a replay by business ID is limited to %d: replay them in shorter time ranges",
			len(p.Messages), some(fields), MaxIDs)
	}
	byIDs := Selection{By: SelectIDs, Topic: sel.Topic, KeyField: strings.Join(fields, ", "),
		FromMicros: p.Messages[0].AppendedMicros, ToMicros: p.Messages[len(p.Messages)-1].AppendedMicros + 1}
	for i := range p.Messages {
		byIDs.IDs = append(byIDs.IDs, p.Messages[i].ID)
	}
	*sel, p.Consumers = byIDs, nil
	return nil
}
