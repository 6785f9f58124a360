package messages

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const (
	MinFindLength  = 3 // characters; shorter text matches too many keys
	maxFindResults = 8 // results each for keys, tags and errors
)

type findQuery struct {
	What string `query:"what" doc:"Text to search for, at least 3 characters. Required."`
}

// Find searches keys, tags and errors for a substring.
func Find(c *call.Call, in *findQuery) (*api.Found, error) {
	if utf8.RuneCountInString(in.What) < MinFindLength {
		return nil, problem.BadParam("what", in.What, fmt.Sprintf("at least %d characters of a key, a tag or an error", MinFindLength))
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	found := find(c, ctx, in.What, true)
	if found.IDs = findIDs(c, ctx, in.What); len(found.IDs) > 0 && found.Answer != trail.Failed {
		found.Answer, found.Reason = trail.Found, ""
	}
	c.QualifyAbsence(found.Answer, &found.Reason)
	return &found, nil
}

// findIDs returns the fields in which the newest messages with a business ID have it. They are only suggestions, so a failure leaves
// them out.
func findIDs(c *call.Call, ctx context.Context, text string) (found []api.FoundID) {
	if !c.IndexesIDs() {
		return nil
	}
	c.AuditIDSearch("", "")
	q := trail.Query{Key: text, Field: trail.AnyField, Buckets: -1}
	q.FromMicros, q.ToMicros, _ = new(KeyRange).Bounds(c)
	m, _ := masked.VisibleTrail{Reader: c.Trail}.Search(trail.WithoutWaiting(ctx), q)
	for i := range m.Messages {
		newest := &m.Messages[i]
		for _, field := range idmatch.FieldsOf(newest, text, c.Trail.IDHasher()) {
			if field != "" && !slices.ContainsFunc(found, func(f api.FoundID) bool { return f.Field == field }) {
				found = append(found, api.FoundID{Field: field, Topic: newest.SentTo(), AtMicros: newest.AppendedMicros,
					OrderLike: idmatch.RankOf(field) == idmatch.Order})
			}
		}
	}
	slices.SortFunc(found, func(a, b api.FoundID) int { return idmatch.Compare(a.Field, b.Field) })
	return found[:min(len(found), maxFindResults)]
}

// partialKeyRange is short, because no index helps to find a part of a key.
const partialKeyRange = 24 * time.Hour

// FindPartial searches keys and tags for a substring.
func FindPartial(c *call.Call, ctx context.Context, text string) api.Found {
	return find(c, ctx, text, false)
}

func find(c *call.Call, ctx context.Context, text string, withErrors bool) api.Found {
	now := time.Now()
	out := api.Found{What: text, FromMicros: now.Add(-partialKeyRange).UnixMicro(), ToMicros: now.UnixMicro()}
	found, err := c.Trail.Find(ctx, trail.FindQuery{Text: text, FromMicros: out.FromMicros, ToMicros: out.ToMicros, Limit: maxFindResults,
		Errors: withErrors})
	out.Keys = slices.DeleteFunc(found.Keys, func(k trail.FoundKey) bool { return !masked.CanRead(ctx, k.Topic) })
	out.Tags = slices.DeleteFunc(found.Tags, func(t trail.FoundTag) bool { return !masked.CanRead(ctx, t.Topic) })
	readable := teams.Only(found.Errors, func(e *trail.FoundError) bool { return masked.CanRead(ctx, e.Topic) })
	out.Errors, out.MoreErrors = readable[:min(len(readable), maxFindResults)], len(readable) > maxFindResults
	if masked.ReadsAll(ctx) { // guessed keys are derived from the keys of all topics
		out.Guessed = found.Guessed
	}
	out.Coverage = c.Trail.Coverage(ctx, out.FromMicros, out.ToMicros)
	masked.AddMaskedGap(ctx, &out.Coverage)
	out.Answer, out.Reason = problem.AnswerOf(len(out.Keys)+len(out.Tags)+len(out.Errors), out.Coverage.Complete(), err)
	if out.Answer == trail.Nothing && !masked.ReadsAll(ctx) {
		out.Reason = masked.PartlySearched
	}
	return out
}
