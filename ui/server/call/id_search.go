package call

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// ByField names the field in which a key is searched.
type ByField struct {
	Field string `query:"field" late:"true" doc:"Search the value only as the business ID in this field, such as orderSn. (key) means only the message keys, and * all fields. By default, keys and the fields of orders come first."`
}

// SearchesIDs reports whether a value is also searched as a business ID, given the field that the user has named. It is an error
// to name one if the index is off.
func (c *Call) SearchesIDs(value, field string) (bool, error) {
	switch {
	case value == "" || idmatch.MeansKeys(field):
		return false, nil
	case field != "" && field != trail.AnyField && !c.IndexesIDs():
		return false, &problem.Problem{Status: http.StatusConflict, Title: "business IDs are not indexed",
			Detail: "the trail or trail.businessIds is off on this node", Next: "leave out the field, or scan the bodies with contrail message grep"}
	}
	return c.IndexesIDs(), nil
}

// Unindexed returns the ranges in which the user could not search all business IDs, the most important first. They do not depend
// on the value, so they reveal nothing about it. Without topics, it covers all that the user may read. If the query fails, the whole
// time range counts as unscanned.
func (c *Call) Unindexed(ctx context.Context, from, to int64, topics ...string) []trail.UnindexedRange {
	if !c.IndexesIDs() {
		return nil
	}
	only := ""
	if len(topics) == 1 && masked.IsUserTopic(topics[0]) {
		only = topics[0]
	}
	ranges, err := c.Trail.Unindexed(ctx, only, from, to)
	if err != nil {
		ranges = []trail.UnindexedRange{{Topic: only, Reason: businessid.Unscanned, FromMicros: from, ToMicros: to}}
	}
	rules := masked.MaskOf(ctx)
	for _, topic := range slices.Sorted(maps.Keys(rules)) {
		if r := rules[topic]; r.Body || len(r.Fields)+len(r.Properties) > 0 {
			ranges = append(ranges, trail.UnindexedRange{Topic: topic, Reason: businessid.Hidden, FromMicros: from, ToMicros: to})
		}
	}
	everyTopic := !slices.ContainsFunc(topics, masked.IsUserTopic)
	ranges = slices.DeleteFunc(ranges, func(r trail.UnindexedRange) bool {
		return r.Topic != "" && !(masked.CanRead(ctx, r.Topic) && (everyTopic || slices.Contains(topics, r.Topic)))
	})
	idmatch.Sort(ranges)
	var kept []trail.UnindexedRange
	for i := 0; i < len(ranges) && len(kept) < idmatch.MaxRanges; i++ {
		if !c.isSystemTopic(ranges[i].Topic) {
			kept = append(kept, ranges[i])
		}
	}
	return kept
}

// WithOnlyNamed adds a range to a result of Unindexed for each of some topics that now indexes only the fields that it names.
func WithOnlyNamed(ctx context.Context, ranges []trail.UnindexedRange, topics []inspect.Topic, from, to int64) []trail.UnindexedRange {
	for i := range topics {
		t := &topics[i]
		if rule := manage.IDRule(t); !rule.IsOff() && !rule.HasDefaults() && !t.System && masked.CanRead(ctx, t.Name) {
			ranges = append(ranges, trail.UnindexedRange{Topic: t.Name, Reason: idmatch.OnlyNamed, FromMicros: from, ToMicros: to})
		}
	}
	idmatch.Sort(ranges)
	return ranges[:min(len(ranges), idmatch.MaxRanges)]
}

func (c *Call) isSystemTopic(name string) bool {
	t, _ := c.Broker.InspectTopic(name)
	return t.System
}

// NotIndexed is the start of the reason for a result that is unknown because of unindexed business IDs.
const NotIndexed = "the business IDs of some messages are not indexed"

// QualifyUnindexed changes trail.Nothing to trail.NotRecorded if unindexed messages may have the value.
func QualifyUnindexed(ranges []trail.UnindexedRange, answer *trail.Answer, reason *string) {
	if *answer == trail.Nothing && slices.ContainsFunc(ranges, idmatch.Doubts) {
		*answer, *reason = trail.NotRecorded, strings.TrimSuffix(NotIndexed+"; "+*reason, "; ")
	}
}

// DescribeUnindexed returns the English sentences about ranges, for an error.
func DescribeUnindexed(value string, fromMicros int64, ranges []trail.UnindexedRange) string {
	lines := idmatch.Describe(catalog.Locale{}, idmatch.Search{Value: problem.Clip(value), FromMicros: fromMicros}, ranges)
	for i, line := range lines {
		if strings.HasPrefix(line, "contrail ") && i < len(lines)-1 {
			lines[i] += ";"
		}
	}
	return strings.Join(lines, " ")
}

// AmbiguousProblem turns an *idmatch.AmbiguousError into a Problem, and returns other errors unchanged.
func AmbiguousProblem(err error) error {
	ambiguous, ok := errors.AsType[*idmatch.AmbiguousError](err)
	if !ok {
		return err
	}
	return &problem.Problem{Status: http.StatusBadRequest, Title: "the value is ambiguous", Detail: problem.Clip(err.Error()),
		Next: fmt.Sprintf("name the field, for example with --field %s", problem.Clip(ambiguous.Fields[0]))}
}

// maxResolved limits the stored copies that ResolveID reads.
const maxResolved = 20_000

// A Resolution tells a read-only filter how to match a value.
type Resolution struct {
	// IsKey reports that the value must be matched as a key: the index is off, or the user has named no field and the value is
	// a key or is ambiguous.
	IsKey  bool
	Copies []trail.Message // those that have the value as a business ID, unless IsKey is set
	// OtherFields lists the fields that have an ambiguous value, the best first.
	OtherFields []string
}

// Hint returns a sentence about r.OtherFields, or "" if there are none.
func (r *Resolution) Hint() string {
	if len(r.OtherFields) == 0 {
		return ""
	}
	return idmatch.Section.Text(catalog.Locale{}, "only-keys", catalog.Values("fields", problem.Clip(strings.Join(r.OtherFields, ", ")), "field", problem.Clip(r.OtherFields[0])))
}

// ResolveID finds the copies that q selects by a business ID, for a list that is not read from the trail. Unlike an action, a filter
// does not reject an ambiguous value, because a script may be looking for a key that is absent.
func (c *Call) ResolveID(ctx context.Context, q trail.Query, field string) (Resolution, error) {
	if ok, err := c.SearchesIDs(q.Key, field); !ok {
		return Resolution{IsKey: true}, err
	}
	var found []trail.Message
	tooMany := false
	hasher := c.Trail.IDHasher()
	q.Field, q.Limit, q.Buckets = trail.AnyField, api.MaxLimit, -1
	for !tooMany {
		m, err := masked.VisibleTrail{Reader: c.Trail}.Search(trail.ForLookup(ctx), q)
		if err != nil || m.Answer == trail.Failed {
			return Resolution{}, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot search the business IDs",
				Detail: problem.Clip(cmp.Or(m.Reason, problem.CauseText(err))), Next: "try again, or search only the keys with field=(key)", Cause: err}
		}
		if field == "" && slices.ContainsFunc(m.Messages, func(m trail.Message) bool { return m.MatchedField == "" }) {
			return Resolution{IsKey: true}, nil
		}
		found, q.Before = append(found, m.Messages...), m.Next
		if m.Next == "" {
			break
		}
		tooMany = len(found) >= maxResolved
	}
	c.AuditIDSearch(q.Topic, field)
	audited.AuditRecord(c.Request).Detail("key", masking.Mask) // an export records its parameters
	if tooMany && field != "" {
		return Resolution{}, &problem.Problem{Status: http.StatusUnprocessableEntity, Title: "too many messages have this business ID",
			Detail: fmt.Sprintf("the limit is %d", maxResolved), Next: "choose a shorter time range"}
	}
	if _, err := c.RestoreIDs(ctx, found, q.Key, field); err != nil {
		return Resolution{}, problem.BrokerFailed("cannot read the messages that have the value as their key", err)
	}
	fields, err := idmatch.Choose(q.Key, field, idmatch.Matches(found, q.Key, field, hasher))
	if ambiguous, ok := errors.AsType[*idmatch.AmbiguousError](err); ok {
		return Resolution{IsKey: true, OtherFields: ambiguous.Fields}, nil
	}
	if tooMany {
		return Resolution{IsKey: true, OtherFields: fields}, nil
	}
	if field == trail.AnyField {
		fields = append(fields, "")
	}
	return Resolution{Copies: idmatch.Select(found, q.Key, fields, hasher)}, err
}
