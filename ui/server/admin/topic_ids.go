package admin

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	idSampleMessages  = 1000
	maxListedIDFields = 100
)

// TopicIDs reports which fields are indexed in a topic's newest messages. The names of fields are part of the bodies.
func TopicIDs(c *call.Call, in *call.TopicPath) (*api.TopicIDs, error) {
	t, ok := c.Broker.InspectTopic(in.Topic)
	if !ok {
		return nil, problem.NotFound("no such topic", in.Topic)
	}
	if err := c.MayRead([]byte(t.Name)); err != nil {
		return nil, err
	}
	now := time.Now()
	found, err := c.Trail.Search(c.Ctx, trail.Query{Topic: t.Name, StoredIn: t.Name, Limit: idSampleMessages, Buckets: -1,
		FromMicros: now.Add(-c.TrailKeepFor).UnixMicro(), ToMicros: now.Add(time.Minute).UnixMicro()}) // another node's clock may be ahead
	if err != nil {
		return nil, err
	}
	out := summarizeIDs(manage.IDRule(&t), found.Messages)
	out.Topic, out.Enabled = t.Name, c.IndexesIDs()
	out.Answer, out.Reason = found.Answer, found.Reason
	if masked.MaskOf(c.Ctx).HidesKeys(t.Name) {
		out.WithKeys = nil
	}
	return out, nil
}

// summarizeIDs counts the fields and the gaps in messages, which are sorted newest first.
func summarizeIDs(rule *businessid.Rule, messages []trail.Message) *api.TopicIDs {
	out := &api.TopicIDs{Rule: rule.String(), Messages: len(messages), WithKeys: new(0)}
	fields, gaps := map[string]int{}, map[string]int{}
	for i := range messages {
		m := &messages[i]
		out.FromMicros = m.AppendedMicros
		if len(m.Keys) > 0 {
			*out.WithKeys++
		}
		if len(m.IDs.Fields) > 0 {
			out.WithIDs++
		}
		for k, field := range m.IDs.Fields {
			if !slices.Contains(m.IDs.Fields[:k], field) {
				fields[field]++
			}
		}
		if m.IDs.State != businessid.Complete {
			gaps[string(cmp.Or(m.IDs.State, businessid.Unscanned))]++
		}
	}
	names := mostFrequentFirst(fields)
	out.MoreFields = max(0, len(names)-maxListedIDFields)
	for _, name := range names[:len(names)-out.MoreFields] {
		out.Fields = append(out.Fields, api.IDField{Name: name, Messages: fields[name]})
	}
	for _, reason := range mostFrequentFirst(gaps) {
		out.Gaps = append(out.Gaps, api.IDGap{Reason: reason, Messages: gaps[reason]})
	}
	if len(messages) > 0 && gaps[string(businessid.Hidden)] == 0 { // a masked field would seem to be missing
		out.UnseenFields = slices.DeleteFunc(rule.Fields(), func(named string) bool {
			return slices.ContainsFunc(names, func(seen string) bool { return selects(named, seen) })
		})
	}
	return out
}

func mostFrequentFirst(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
}

// selects reports whether a field of a rule covers an indexed field. A name without a prefix also covers a property.
func selects(named, indexed string) bool {
	if businessid.Fold(named) == businessid.Fold(indexed) {
		return true
	}
	path, err := businessid.ParsePath(named)
	other, otherErr := businessid.ParsePath(strings.TrimPrefix(indexed, businessid.PropertyPrefix))
	return err == nil && otherErr == nil && path.Ends(other)
}
