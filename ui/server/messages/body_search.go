package messages

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	bodysearch "github.com/contrailmq/contrail/ui/bodies/search"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits of searches inside bodies.
const (
	defaultSearchBytes   = 10 << 30
	defaultSearchTimeout = time.Minute
	maxSearchTimeout     = time.Hour
	searchPause          = 500 * time.Microsecond
)

type bodyQuery struct {
	call.TopicPath
	Text      string    `query:"text" doc:"Text that the body must contain. At least one of text and where is required."`
	MatchCase call.Flag `query:"matchCase" doc:"Set to 1 to distinguish upper and lower case in text."`
	Where     string    `query:"where" max:"@condition" doc:"CEL condition on body, text, properties, tag and keys, such as body.amount > 100."`
	Lite      string    `query:"lite" doc:"In a topic of type LITE, the only lite topic to search."`
	call.TimeRange
	call.Limited
	MaxBytes string `query:"maxBytes" doc:"Stop after reading this much. Default: 10GiB."`
	Timeout  string `query:"timeout" doc:"Stop after this long, up to 1h. Default: 1m."`
	Next     string `query:"next" max:"@search" doc:"Value of next in an earlier response, to continue that search in its range."`
}

// Resolve ignores the time range if the query continues a search.
func (in *bodyQuery) Resolve() error {
	if in.Next = strings.TrimSpace(in.Next); in.Next != "" {
		return nil
	}
	return in.TimeRange.Resolve()
}

// SearchBodies streams a search as JSON lines. Closing the connection cancels it.
func SearchBodies(c *call.Call, in *bodyQuery, out *call.Stream[api.BodySearch]) error {
	topic := in.Topic
	if err := c.MayRead([]byte(topic)); err != nil {
		return err
	}
	scan, q, err := in.scan()
	if err != nil {
		return err
	}
	if usesKeys.MatchString(in.Where) {
		if err := masked.RequireKeys(c.Ctx, topic); err != nil {
			return err
		}
	}
	if c.Ranges == nil {
		_, err := call.RequireOperator(nil)
		return err
	}
	if err := c.Hold(c.BodySearches); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(c.Ctx)
	defer cancel()
	defer context.AfterFunc(c.Tasks.Ctx, cancel)()
	scan.Ranges = c.Ranges(ctx, q, scan.Cursor.Before())
	if !slices.ContainsFunc(scan.Ranges, func(r inspect.Range) bool { return r.Exists || r.Err != nil || r.Unconfirmed }) {
		return problem.NotFound("no such topic", topic)
	}
	scan.Schemas, scan.Transform = c.Schemas, searchTransform(c, ctx, topic)
	scan.HasPending = c.Operator != nil && hasPending(c.Operator, q)

	// The text and the condition are not recorded, because they often quote the contents that are looked for.
	audited.AuditOf(c.Request).AddDetails("from", time.UnixMilli(q.FromMillis).UTC().Format(time.RFC3339),
		"to", time.UnixMilli(q.ToMillis).UTC().Format(time.RFC3339))
	if !out.Start() {
		return nil
	}
	err = scan.Run(ctx, out.Send)
	if ctx.Err() != nil { // canceling is not a failure, and the client notices that the last line is missing
		return nil
	}
	return err
}

// hasPending reports whether a scheduled message or an open transaction that was stored in a range may be waiting for its topic.
func hasPending(o sources.Operator, q inspect.RangeQuery) bool {
	isInRange := func(stored int64) bool { return q.FromMillis <= stored && stored < q.ToMillis }
	open := o.Transactions(inspect.TransactionQuery{Topic: q.Topic, Limit: api.MaxLimit})
	due, err := o.Scheduled(inspect.ScheduledQuery{Topic: q.Topic, Limit: api.MaxLimit})
	mayHaveMore := err != nil || open.Incomplete || due.Incomplete || max(len(open.Halves), len(due.Messages)) == api.MaxLimit
	return mayHaveMore || slices.ContainsFunc(open.Halves, func(t inspect.Transaction) bool { return isInRange(t.Stored) }) ||
		slices.ContainsFunc(due.Messages, func(m inspect.Scheduled) bool { return isInRange(m.Stored) })
}

// usesKeys matches a condition that may refer to the variable keys.
var usesKeys = regexp.MustCompile(`(^|[^.\w"'])keys\b`)

// searchTransform returns the request's transform, extended to hide the retries and dead letters that a team user does not see.
func searchTransform(c *call.Call, ctx context.Context, topic string) bodies.Transform {
	transform, t := masked.Transform(ctx, c.Schemas, topic), teams.TeamOf(ctx)
	if t == nil {
		return transform
	}
	return func(v message.View) message.View {
		if !t.SeesMessage(v) {
			return nil
		}
		return transform.Apply(v)
	}
}

// scan returns the search that the query describes. The caller must open its ranges with q.
func (in *bodyQuery) scan() (scan *bodysearch.Scan, q inspect.RangeQuery, err error) {
	query := bodysearch.Query{Text: in.Text, MatchCase: bool(in.MatchCase), Condition: strings.TrimSpace(in.Where)}
	if query.Text == "" && query.Condition == "" {
		return nil, q, problem.BadParam("text", "", "the text to find, a condition in where, or both")
	}
	scan = &bodysearch.Scan{Limit: in.MaxResults(), MaxBytes: defaultSearchBytes, Pause: searchPause, Timeout: defaultSearchTimeout}
	if in.MaxBytes != "" {
		n, err := parse.Size(in.MaxBytes)
		scan.MaxBytes = min(n, 1<<60)
		if err != nil || n <= 0 {
			return nil, q, problem.BadParam("maxBytes", in.MaxBytes, "a size such as 500MiB")
		}
	}
	if in.Timeout != "" {
		if scan.Timeout, err = parse.Duration(in.Timeout); err != nil || scan.Timeout <= 0 || scan.Timeout > maxSearchTimeout {
			return nil, q, problem.BadParam("timeout", in.Timeout, fmt.Sprintf("a duration with a unit, such as 30s, up to %v", maxSearchTimeout))
		}
	}
	if scan.Matcher, err = bodysearch.NewMatcher(query); err != nil {
		return nil, q, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid condition", Detail: problem.Clip(err.Error()),
			Next: `write a CEL expression on body, text, properties, tag or keys, such as body.amount > 100 && tag == "paid"`}
	}
	cursor := &scan.Cursor
	cursor.Search, cursor.FromMicros, cursor.ToMicros = bodysearch.Fingerprint(in.Topic, in.Lite, query), in.FromMicros, in.ToMicros
	if in.Next != "" {
		if *cursor, err = bodysearch.ParseCursor(in.Next, cursor.Search); err != nil {
			return nil, q, problem.BadParam("next", in.Next, err.Error())
		}
	} else if now := time.Now().UnixMicro(); in.FromMicros < now {
		cursor.ToMicros = min(in.ToMicros, now) // the result must not claim to cover the future
	}
	// Store times have only milliseconds, so the range is rounded outward.
	return scan, inspect.RangeQuery{Topic: in.Topic, Lite: in.Lite, FromMillis: cursor.FromMicros / 1000,
		ToMillis: (cursor.ToMicros-1)/1000 + 1}, nil
}
