package clickhouse

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxErrorExamples limits the messages that findErrors reads, one for each error, topic and group.
const maxErrorExamples = 100

// lastCause matches the type of the root cause in an error's message.
var lastCause = regexp.MustCompile(`(?s).*\nCaused by: ([^ :\n]+)`)

// The text in which an error is searched. Of a masked error, only the types are visible.
var (
	wholeErrorText = col.ErrorType.With(expr.IfText(col.ErrorMessage.Is(""), col.ErrorDetail, col.ErrorMessage), `replaceAll(concat($1, ': ', $2), '\n', ' ')`,
		func(kind, message string) string { return strings.ReplaceAll(kind+": "+message, "\n", " ") })
	errorTypesText = col.ErrorType.With(col.ErrorMessage, "concat($1, ' ', extract($2, "+expr.Quote(lastCause.String())+"))",
		func(kind, message string) string {
			if cause := lastCause.FindStringSubmatch(message); cause != nil {
				return kind + " " + cause[1]
			}
			return kind + " "
		})
)

// searchedErrorText returns the part of the errors in a scan that the user may search. A match alone would reveal a masked text.
func (s searches) searchedErrorText(ctx context.Context, failures scan) (expr.Text, error) {
	if s.scope.HidesErrors == nil {
		return wholeErrorText, nil
	}
	var topic string
	topics := map[string]bool{}
	err := s.ofReports().each(ctx, failures, func() { topics[topic] = true }, col.Topic.To(&topic), expr.Count(new(int64)))
	unmasked := slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), s.scope.HidesErrors)
	return expr.IfText(emptyOrIn(col.Topic, unmasked), wholeErrorText, errorTypesText), err
}

// examplesOfErrors returns the newest message of each error, topic and group in a scan, up to maxErrorExamples.
func (s searches) examplesOfErrors(ctx context.Context, failures scan) (ids []string, err error) {
	type example struct {
		id string
		at int64
	}
	var kind [3]string
	var e example
	var newest fold[[3]string, example]
	err = s.ofReports().each(ctx, failures.best(maxErrorExamples, "max(recorded) DESC"), func() {
		if known := newest.at(kind, zero); e.at >= known.at {
			*known = e
		}
	}, col.ErrorID.To(&kind[0]), col.Topic.To(&kind[1]), col.Group.To(&kind[2]), col.ID.To(&e.id).As("argMax($1, recorded)"), col.Recorded.Max(&e.at))
	slices.SortFunc(newest.values, func(a, b example) int { return cmp.Compare(b.at, a.at) })
	for _, e := range newest.values[:min(len(newest.values), maxErrorExamples)] {
		ids = append(ids, e.id)
	}
	return ids, err
}

// findErrors returns the errors whose type or message contains a text, the most recent first.
func (s searches) findErrors(ctx context.Context, q trail.FindQuery) ([]trail.FoundError, error) {
	failures := attemptRows.between(q.FromMicros, q.ToMicros, hasError)
	searched, err := s.searchedErrorText(ctx, failures)
	if err != nil {
		return nil, err
	}
	ids, err := s.examplesOfErrors(ctx, failures.and(contains(searched, q.Text)))
	if err != nil {
		return nil, err
	}
	// Only the match with the deliveries identifies the report's group, which decides whether the user may see it.
	examples, err := s.attemptsByID(ctx, ids)
	var found []trail.FoundError
	for _, all := range examples {
		for i := range all {
			found = appendMatchingErrors(found, &all[i], q.Text)
		}
	}
	slices.SortFunc(found, func(a, b trail.FoundError) int {
		return cmp.Or(cmp.Compare(b.AtMicros, a.AtMicros), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Topic, b.Topic))
	})
	seen := map[[2]string]bool{}
	return slices.DeleteFunc(found, func(e trail.FoundError) bool {
		key := [2]string{e.ID, e.Topic}
		repeated := seen[key]
		seen[key] = true
		return repeated
	}), err
}

func appendMatchingErrors(found []trail.FoundError, a *trail.Attempt, text string) []trail.FoundError {
	for i := range a.Errors {
		e := &a.Errors[i]
		visible := e.Type + ": " + strings.ReplaceAll(cmp.Or(e.Message, e.Detail), "\n", " ") + " " + e.CauseType
		if strings.Contains(strings.ToLower(visible), strings.ToLower(text)) {
			found = append(found, trail.FoundError{ID: e.ID, Title: e.Title(), Place: e.Place, Topic: a.Topic, Group: a.Group(), AtMicros: a.Micros()})
		}
	}
	return found
}
