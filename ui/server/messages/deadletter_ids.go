package messages

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// A letterPlace identifies a dead letter of one consumer group. The offset is not enough, because it starts from zero again if the
// dead-letter topic is deleted, while the trail keeps the earlier rows.
type letterPlace struct {
	broker           string
	offset, position int64
}

// letterIDs is the result of searching a group's dead letters for a business ID. The broker's list of them has only their keys, so it
// comes from the trail.
type letterIDs struct {
	fields     map[letterPlace]string // the field that matches in each dead letter
	onlyField  bool                   // the user has named a field, so keys do not match
	fromMicros int64                  // the trail has no older dead letters
	unindexed  []trail.UnindexedRange
}

// findIDs searches the value of f.Key as a business ID, unless a dead letter has it as its key.
func (f *LetterQuery) findIDs(c *call.Call) error {
	unwrapKey(c, &f.ByKey)
	if ok, err := c.SearchesIDs(f.Key, f.Field); !ok {
		return err
	}
	from, to, _ := new(KeyRange).Bounds(c)
	q := trail.Query{Key: f.Key, StoredIn: message.DeadPrefix + f.Group, Tag: f.Tag, FromMicros: max(from, f.From.Or(0)), ToMicros: f.To.Or(to)}
	if f.Topic != "" {
		q.Topic, q.State = f.Topic, trail.StateDead
	}
	ids := &letterIDs{fields: map[letterPlace]string{}, onlyField: f.Field != "" && f.Field != trail.AnyField, fromMicros: from}
	if q.FromMicros >= q.ToMicros {
		f.ids = ids
		return nil
	}
	var failure error
	err := c.Round(func(ctx context.Context) {
		var err error
		f.resolved, err = c.ResolveID(ctx, q, f.Field)
		if canFallBackToKeys(err, f.Field) {
			ids.fromMicros, f.ids = time.Now().UnixMicro(), ids
			return
		}
		if failure = err; f.resolved.IsKey || err != nil {
			return
		}
		for _, m := range f.resolved.Copies {
			ids.fields[letterPlace{m.Broker, m.QueueOffset, m.Position}] = m.MatchedField
		}
		topics := letterTopics(c, f.Group)
		if f.Topic != "" {
			topics = []string{f.Topic}
		}
		ids.unindexed, f.ids = c.Unindexed(ctx, q.FromMicros, q.ToMicros, topics...), ids
	})
	return cmp.Or(err, failure)
}

// canFallBackToKeys reports whether a list from the broker can still be filtered by its keys after ResolveID has failed.
func canFallBackToKeys(err error, field string) bool {
	p, _ := err.(*problem.Problem)
	return p != nil && p.Status >= http.StatusInternalServerError && field == ""
}

// hasKey reports whether a dead letter has the value of f.Key. If it has it as a business ID, hasKey sets that in d.
func (f *LetterQuery) hasKey(d *inspect.DeadLetter) bool {
	ids := f.ids
	if ids == nil {
		return message.HasKey(d.Keys, f.Key)
	}
	if field := ids.fields[letterPlace{d.Broker, d.Offset, d.Position}]; field != "" {
		d.BusinessID = &trail.BusinessID{Field: field, Value: f.Key}
		return true
	}
	if !ids.onlyField && message.HasKey(d.Keys, f.Key) {
		return true
	}
	isOld := func(r trail.UnindexedRange) bool { return r.Topic == message.DeadPrefix+f.Group }
	if at := d.Stored * 1000; at < ids.fromMicros && !slices.ContainsFunc(ids.unindexed, isOld) {
		ids.unindexed = append(ids.unindexed, trail.UnindexedRange{Topic: message.DeadPrefix + f.Group, Reason: businessid.Unscanned, ToMicros: ids.fromMicros})
		idmatch.Sort(ids.unindexed)
	}
	return false
}

// unindexed returns the ranges in which the dead letters so far could not be searched by business ID.
func (f *LetterQuery) unindexed() []trail.UnindexedRange {
	if f.ids == nil {
		return nil
	}
	return f.ids.unindexed
}

// labelLetter sets the business ID of a dead letter without keys, unless a search has already set one.
func labelLetter(ctx context.Context, labels *call.Labeler, d *inspect.DeadLetter) {
	if d.Keys == "" && d.BusinessID == nil {
		d.BusinessID = labels.Label(ctx, d.Topic, &trail.Message{Broker: d.Broker, Topic: message.DeadPrefix + d.Group, QueueOffset: d.Offset,
			Position: d.Position})
	}
}
