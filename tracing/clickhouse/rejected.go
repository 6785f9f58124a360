package clickhouse

import (
	"context"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// refusalsRead is the number of recent rejections that Refusals merges. The console polls often, and 100,000 rows took a second.
const refusalsRead = 10_000

// isAboutSend matches the events about a request that sends messages.
var isAboutSend = col.EventDetail.Of("requestCode").In("10", "310", "320")

var (
	responseCode = regexp.MustCompile(`^code [0-9]+`)
	numberOrID   = regexp.MustCompile(`\b([0-9]+|[0-9A-Fa-f]{16,})\b`)
)

// withoutValues returns a rejection's text with message IDs, offsets and times masked. The response code is kept.
func withoutValues(text string) string {
	code := responseCode.FindString(text)
	return code + numberOrID.ReplaceAllLiteralString(text[len(code):], "…")
}

// memoized returns a function that calls f once for each text.
func memoized(f func(string) string) func(string) string {
	results := map[string]string{}
	return func(text string) string {
		if _, known := results[text]; !known {
			results[text] = f(text)
		}
		return results[text]
	}
}

// Refusals implements trail.Reader.
func (reader *Reader) Refusals(ctx context.Context, from, to int64, limit int, topic, group string) ([]trail.Event, error) {
	s := reader.sums()
	type kind struct{ topic, group, requestCode, text string }
	var merged fold[kind, trail.Event]
	var e trail.Event
	var requestCode, keys string
	alike := memoized(withoutValues)
	rejections := eventRows.between(from, to, col.Kind.Is(trail.KindRefusal), col.Topic.IsIfSet(topic), col.Group.IsIfSet(group))
	err := s.each(ctx, rejections.first(refusalsRead, newestFirst(col.At)), func() {
		k := kind{e.Topic, e.Group, requestCode, alike(e.Text)}
		sum := merged.at(k, func() trail.Event {
			newest := e
			newest.Kind, newest.Count = trail.KindRefusal, 0
			newest.Detail = map[string]string{trail.DetailCode: trail.RequestRejected, "requestCode": requestCode, trail.DetailKeys: ""}
			return newest
		})
		sum.Client, sum.Addr, sum.Node = common(sum.Client, e.Client, ""), common(sum.Addr, e.Addr, ""), common(sum.Node, e.Node, "")
		sum.Text, sum.Count = common(sum.Text, e.Text, k.text), sum.Count+min(e.Count, math.MaxUint32-sum.Count)
		sum.Detail[trail.DetailSince] = strconv.FormatInt(e.AtMicros, 10)
		if sum.Detail[trail.DetailKeys] == "" && len(keys) <= maxKeyBytes { // a truncated key would be useless
			sum.Detail[trail.DetailKeys] = keys
		}
	}, col.At.To(&e.AtMicros), col.Topic.To(&e.Topic), col.Group.To(&e.Group), col.Client.To(&e.Client), col.Addr.To(&e.Addr), col.Node.To(&e.Node),
		col.Text.To(&e.Text), col.Count.To(&e.Count), col.EventDetail.Of("requestCode").To(&requestCode), col.EventDetail.Of(trail.DetailKeys).To(&keys))
	return append([]trail.Event{}, merged.values[:min(len(merged.values), max(limit, 0), maxEvents)]...), err
}

// common returns the value that a and b share, or else other.
func common(a, b, other string) string {
	if a == b {
		return a
	}
	return other
}

// RefusedMessages implements trail.RefusedMessages.
func (reader *Reader) RefusedMessages(ctx context.Context, key string, from, to int64, limit int) ([]trail.Event,
	error) {
	s := reader.sums()
	hasKey := col.EventDetail.Of(trail.DetailKeys).Test("has(splitByChar(' ', $1), "+expr.Quote(key)+")",
		func(keys string) bool { return slices.Contains(strings.Split(keys, " "), key) })
	events, err := s.newestEvents(ctx, eventRows.between(from, to, col.Kind.Is(trail.KindRefusal), hasKey), min(limit, maxEvents))
	slices.Reverse(events)
	return events, err
}
