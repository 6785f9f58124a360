package messages

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits on dead-letter requests.
const (
	letterChunk   = 200  // dead letters per read from a broker group
	maxLetterScan = 5000 // dead letters examined per request
	// MaxEditBytes fits the broker's largest possible message (15 MiB) in base64.
	MaxEditBytes  = 21 << 20
	MaxResend     = 100              // per request; the console sends several requests for more
	resendTimeout = 15 * time.Second // dead letters not reached by then are skipped
)

const ResponseGroupMissing = 26 // ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST

// LetterReasons lists the reasons for dead-lettering. The last matches dead letters without a
// recorded reason.
var LetterReasons = []string{message.DeadFailed, message.DeadTimeout, message.DeadRequested, message.DeadUnblocked, message.DeadUnsubscribed,
	reasonUnknown}

const reasonUnknown = "unknown"

// A LetterQuery selects dead letters. Empty fields match everything.
type LetterQuery struct {
	call.GroupPath
	Topic string `query:"topic" doc:"Filter by original topic."`
	call.ByTag
	call.ByKey
	call.ByID
	State    string       `query:"state" oneOf:"open,resent" doc:"Filter by state: open (not resent) or resent."`
	Attempts call.Number  `query:"attempts" doc:"Filter by number of delivery attempts."`
	Reason   string       `query:"reason" oneOf:"@reasons" doc:"Filter by reason: failed, timeout, given-up, unblocked, unsubscribed or unknown."`
	From     call.Instant `query:"from" doc:"Only messages dead-lettered at or after this time."`
	To       call.Instant `query:"to" doc:"Only messages dead-lettered before this time."`

	ids      *letterIDs      // set by findIDs, unless Key is matched only with keys
	resolved call.Resolution // set by findIDs
}

func (f *LetterQuery) Resolve() error {
	if from, to := f.From.Or(0), f.To.Or(math.MaxInt64); from >= to {
		return call.ReversedRange(from, to)
	}
	return nil
}

// Filter returns a function that reports whether a dead letter matches, and is from a topic that a team user sees.
// team may be nil.
func (f *LetterQuery) Filter(team *teams.TeamScope) func(*inspect.DeadLetter) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	id, attempts := string(f.ID), f.Attempts.Or(0)
	return func(d *inspect.DeadLetter) bool {
		at := d.Stored * 1000
		return is(f.Topic, d.Topic) && is(f.Tag, d.Tags) &&
			(id == "" || parse.SameID(id, d.UniqKey) || strings.EqualFold(id, d.Origin)) &&
			is(f.Reason, cmp.Or(d.Reason, reasonUnknown)) && (attempts == 0 || attempts == int64(d.Attempts)) &&
			(f.State == "" || (f.State == "resent") == (d.Resent != 0)) &&
			at >= f.From.Or(0) && at < f.To.Or(math.MaxInt64) && (team == nil || team.SeesTopic(d.Topic)) && (f.Key == "" || f.hasKey(d))
	}
}

// letterWalk iterates over a consumer group's dead letters in all broker groups, newest first.
type letterWalk struct {
	list   func(broker string, from int64, limit int) (inspect.DeadLetterList, error)
	chunk  int64         // dead letters per read
	errors *letterErrors // may be nil
	heads  []letterHead
	total  int64
	// deletesAt is when retention will delete the oldest dead letter, in Unix ms, or 0 if that is unknown.
	deletesAt int64
}

// letterHead is the position of a letterWalk in one broker group.
type letterHead struct {
	broker        string
	first, before int64                // the offsets [first, before) have not been read yet
	rows          []inspect.DeadLetter // read but not yet returned, in ascending order
}

// NewLetterWalk starts at the newest dead letters, or below the offsets in before if it continues
// an earlier walk.
func NewLetterWalk(l sources.Letters, group string, brokers []string, before map[string]int64) (*letterWalk, error) {
	w := &letterWalk{chunk: letterChunk, list: func(broker string, from int64, limit int) (inspect.DeadLetterList, error) {
		return l.DeadLetters(broker, group, from, limit)
	}}
	known := false
	for _, b := range brokers {
		list, err := w.list(b, 0, 0)
		if call.ResponseCode(err) == ResponseGroupMissing {
			continue
		}
		if err != nil {
			return nil, err
		}
		known = true
		w.total += list.End - list.First
		if list.DeletesAt > 0 && (w.deletesAt == 0 || list.DeletesAt < w.deletesAt) {
			w.deletesAt = list.DeletesAt
		}
		h := letterHead{broker: b, first: list.First, before: list.End}
		if at, ok := before[b]; ok {
			h.before = min(h.before, at)
		}
		w.heads = append(w.heads, h)
	}
	if !known {
		return nil, problem.NotFound("no such consumer group", group)
	}
	return w, nil
}

// Next returns the newest remaining dead letter, or false if there are no more.
func (w *letterWalk) Next() (inspect.DeadLetter, bool, error) {
	newest := -1
	for i := range w.heads {
		h := &w.heads[i]
		if err := w.fill(h); err != nil {
			return inspect.DeadLetter{}, false, err
		}
		if len(h.rows) > 0 && (newest < 0 || h.rows[len(h.rows)-1].Stored > w.heads[newest].last().Stored) {
			newest = i
		}
	}
	if newest < 0 {
		return inspect.DeadLetter{}, false, nil
	}
	h := &w.heads[newest]
	d := *h.last()
	h.rows = h.rows[:len(h.rows)-1]
	return d, true, nil
}

func (h *letterHead) last() *inspect.DeadLetter { return &h.rows[len(h.rows)-1] }

func (w *letterWalk) fill(h *letterHead) error {
	for len(h.rows) == 0 && h.before > h.first {
		from := max(h.first, h.before-w.chunk)
		list, err := w.list(h.broker, from, int(h.before-from))
		if err != nil {
			return err
		}
		h.rows = slices.DeleteFunc(list.Letters, func(d inspect.DeadLetter) bool { return d.Offset >= h.before })
		if w.errors != nil && len(h.rows) > 0 {
			if err := w.errors.add(h.rows); err != nil {
				return err
			}
			w.chunk = min(2*w.chunk, trail.MaxAttemptIDs) // each lookup has a high fixed cost
		}
		h.first, h.before = max(h.first, list.First), from
	}
	return nil
}

// Cursor returns the position from which a later walk can continue, or "" at the end.
func (w *letterWalk) Cursor() string {
	var parts []string
	more := false
	for i := range w.heads {
		h := &w.heads[i]
		at := h.before
		if len(h.rows) > 0 {
			at = h.last().Offset + 1
		}
		more = more || at > h.first
		parts = append(parts, h.broker+":"+strconv.FormatInt(at, 10))
	}
	if !more {
		return ""
	}
	return strings.Join(parts, ",")
}

func ParseCursor(text string) (map[string]int64, error) {
	before := map[string]int64{}
	if text == "" {
		return before, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		at := strings.LastIndexByte(part, ':')
		n, err := strconv.ParseInt(part[at+1:], 10, 64)
		if at < 0 || err != nil || n < 0 {
			return nil, problem.BadParam("before", text, "the value of next in an earlier response")
		}
		before[part[:at]] = n
	}
	return before, nil
}

type letterPage struct {
	LetterQuery
	call.Paged
	call.ByError
}

// DeadLetters returns a page of matching dead letters, newest first.
func DeadLetters(c *call.Call, in *letterPage) (*api.DeadLetters, error) {
	matches, limit := withError(in.Filter(c.Team), in.Error), in.MaxResults()
	before, err := ParseCursor(in.Before)
	if err != nil {
		return nil, err
	}
	w, err := walkLetters(c, &in.LetterQuery, in.ByError, before)
	if err != nil {
		return nil, err
	}
	out, labels := api.DeadLetters{Total: w.total, DeletesAt: w.deletesAt}, c.NewLabeler(call.PageLabelTime)
	for len(out.Letters) < limit && out.Scanned < maxLetterScan && c.Ctx.Err() == nil {
		d, ok, err := w.Next()
		if err != nil {
			return nil, lettersFailed(err)
		}
		if !ok {
			break
		}
		out.Scanned++
		if matches(&d) {
			labelLetter(c.Ctx, labels, &d)
			out.Letters = append(out.Letters, d)
		}
	}
	out.Next, out.Unindexed, out.OtherFields = w.Cursor(), in.unindexed(), in.resolved.OtherFields
	return &out, nil
}

type letterQueueQuery struct {
	call.GroupPath
	Broker string      `query:"brokerGroup" doc:"Broker group name. Default: the first."`
	Offset call.Number `query:"offset" doc:"Offset to start at. Default: that of the oldest dead letter."`
	call.Limited
}

// DeadLetterQueue returns one broker group's dead letters by offset, as the broker port does.
func DeadLetterQueue(c *call.Call, in *letterQueueQuery) (*api.DeadLetterQueue, error) {
	if err := c.MayRead([]byte(message.DeadPrefix + in.Group)); err != nil {
		return nil, err
	}
	o, err := call.RequireOperator(c.Operator)
	if err != nil {
		return nil, err
	}
	brokers := call.BrokerGroups(c.Broker)
	if in.Broker == "" && len(brokers) > 0 {
		in.Broker = brokers[0]
	}
	if !slices.Contains(brokers, in.Broker) {
		return nil, problem.BadParam("brokerGroup", in.Broker, problem.OneOf(brokers...))
	}
	list, err := o.DeadLetters(in.Broker, in.Group, in.Offset.Or(0), in.MaxResults())
	if call.ResponseCode(err) == ResponseGroupMissing {
		return nil, problem.NotFound("no such consumer group", in.Group)
	}
	if err != nil {
		return nil, lettersFailed(err)
	}
	out := api.DeadLetterQueue{Total: list.End - list.First, End: list.End, Next: list.End, DeletesAt: list.DeletesAt}
	labels := c.NewLabeler(call.PageLabelTime)
	for _, d := range list.Letters {
		out.Next = d.Offset + 1
		if c.Team != nil && !c.Team.SeesTopic(d.Topic) {
			out.HiddenTopics = true
			continue
		}
		labelLetter(c.Ctx, labels, &d)
		out.Letters = append(out.Letters, d)
	}
	return &out, nil
}

func walkLetters(c *call.Call, in *LetterQuery, by call.ByError, before map[string]int64) (*letterWalk, error) {
	if err := c.MayRead([]byte(message.DeadPrefix + in.Group)); err != nil {
		return nil, err
	}
	o, err := call.RequireOperator(c.Operator)
	if err == nil && in.Key != "" && in.Topic == "" {
		err = masked.RequireKeys(c.Ctx, letterTopics(c, in.Group)...)
	}
	if err == nil {
		err = in.findIDs(c)
	}
	if err != nil {
		return nil, err
	}
	w, err := NewLetterWalk(o, in.Group, call.BrokerGroups(c.Broker), before)
	if err != nil {
		return nil, lettersFailed(err)
	}
	w.errors = &letterErrors{c: c, reports: reportsOf(c, c.Ctx), required: by.Error != "", examples: map[string]*trail.Attempt{}}
	return w, nil
}

// letterTopics returns the topics that a group's dead letters can come from. If the group has no offsets, that may be any.
func letterTopics(c *call.Call, group string) (topics []string) {
	g, _ := c.Broker.InspectGroup(group)
	for i := range g.Queues {
		if masked.IsUserTopic(g.Queues[i].Topic) {
			topics = append(topics, g.Queues[i].Topic)
		}
	}
	if len(topics) == 0 {
		return []string{message.DeadPrefix + group}
	}
	return topics
}

func lettersFailed(err error) error { return problem.BrokerFailed("cannot read the dead letters", err) }

// ResendDeadLetters redelivers dead letters one by one and reports the outcome of each.
func ResendDeadLetters(c *call.Call, in *call.GroupPath, b *api.ResendLetters) (*api.ResentLetters, error) {
	group := in.Group
	if err := cmp.Or(call.CheckCount("letters", len(b.Letters), MaxResend), checkLetters(c, b.Letters)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, resendTimeout)
	defer cancel()
	out := api.ResentLetters{}
	done := 0
	for _, l := range b.Letters {
		r := api.ResentLetter{Broker: l.Broker, Offset: l.Offset, Outcome: api.LetterNotTried,
			Why: fmt.Sprintf("the request timed out after %v", resendTimeout)}
		switch t := teams.TeamOf(ctx); {
		case ctx.Err() != nil:
		case t != nil && !t.SeesLetter(c.Operator, group, l):
			r.Outcome, r.Why = api.LetterRefused, "no such dead letter on this node"
		default:
			r = resendOne(l, c.Operator, group, nil, b.Again, c.Actor())
		}
		if r.Outcome == "resent" {
			done++
		}
		out.Outcomes = append(out.Outcomes, r)
	}
	c.LogAction("resend dead letters", nil, "group", group, "asked", len(b.Letters), "resent", done, "again", b.Again)
	auditResent(c, out.Outcomes...)
	return &out, nil
}

// MaxMarkBytes limits the body of MarkDeadLetters.
const MaxMarkBytes = 256 << 10

// MarkDeadLetters marks dead letters of one broker group as handled.
func MarkDeadLetters(c *call.Call, in *call.GroupPath, b *api.MarkLetters) (*api.Changed, error) {
	letters := make([]api.LetterRef, len(b.Offsets))
	for i, offset := range b.Offsets {
		letters[i] = api.LetterRef{Broker: b.Broker, Offset: offset}
	}
	if err := cmp.Or(call.CheckCount("offsets", len(letters), inspect.MaxMarked), checkLetters(c, letters)); err != nil {
		return nil, err
	}
	for _, l := range letters {
		if c.Team != nil && !c.Team.SeesLetter(c.Operator, in.Group, l) {
			return nil, problem.NotFound("no such dead letter on this node", fmt.Sprintf("%s offset %d", l.Broker, l.Offset))
		}
	}
	err := c.Operator.As(c.Actor()).MarkLetters(in.Group, b)
	c.LogAction("mark dead letters as handled", err, "group", in.Group, "broker", b.Broker, "letters", len(letters))
	return problem.ChangedGroups([]string{b.Broker}, err)
}

func checkLetters(c *call.Call, letters []api.LetterRef) error {
	brokers := call.BrokerGroups(c.Broker)
	for _, l := range letters {
		if !slices.Contains(brokers, l.Broker) {
			return problem.BadParam("broker", l.Broker, problem.OneOf(brokers...))
		}
		if l.Offset < 0 {
			return problem.BadParam("offset", strconv.FormatInt(l.Offset, 10), "0 or greater")
		}
	}
	return nil
}

// ResendChangedLetter redelivers a copy of a dead letter with a different body, tag, keys or properties.
func ResendChangedLetter(c *call.Call, in *call.GroupPath, b *api.ResendChanged) (*api.ResentLetter, error) {
	group, l := in.Group, api.LetterRef{Broker: b.Broker, Offset: b.Offset}
	err := checkLetters(c, []api.LetterRef{l})
	if err == nil {
		err = mayEditLetter(c, group, l)
	}
	if err != nil {
		return nil, err
	}
	change := &inspect.LetterChange{Tags: b.Tags, Keys: b.Keys, Properties: b.Properties, Remove: b.Remove}
	if b.Body != nil {
		change.NewBody, change.Body = true, []byte(*b.Body)
		switch b.Encoding {
		case "", "text":
		case "base64":
			change.Body, err = base64.StdEncoding.DecodeString(*b.Body)
			if err != nil {
				return nil, problem.BadParam("body", *b.Body, "valid base64, because bodyEncoding is base64")
			}
		default:
			return nil, problem.BadParam("bodyEncoding", b.Encoding, "one of text, base64")
		}
	}
	r := resendOne(l, c.Operator, group, change, b.Again, c.Actor())
	c.LogAction("resend a changed dead letter", nil, "group", group, "broker", b.Broker, "offset", b.Offset, "outcome",
		r.Outcome, "again", b.Again)
	auditResent(c, r)
	return &r, nil
}

// mayEditLetter returns an error unless the user may send to a dead letter's original topic, because consumers see the
// edited copy as a message of that topic.
func mayEditLetter(c *call.Call, group string, l api.LetterRef) error {
	if c.User == nil && len(masked.MaskOf(c.Ctx)) == 0 {
		return nil
	}
	list, err := c.Operator.DeadLetters(l.Broker, group, l.Offset, 1)
	if err != nil {
		return lettersFailed(err)
	}
	// The list starts at the next dead letter if the requested one has expired. It is empty if the leader has stored
	// the requested one but this node has not applied it yet.
	t := c.Team
	if len(list.Letters) == 0 || list.Letters[0].Offset != l.Offset || t != nil && !t.SeesTopic(list.Letters[0].Topic) {
		return problem.NotFound("no such dead letter on this node", fmt.Sprintf("%s offset %d", l.Broker, l.Offset))
	}
	// An edit of the masked copy would replace the real values with the mask.
	return cmp.Or(c.MaySend(list.Letters[0].Topic),
		masked.RequireUnmasked(c.Ctx, list.Letters[0].Topic, "editing a dead letter"))
}

func resendOne(l api.LetterRef, to sources.Letters, group string, change *inspect.LetterChange, again bool,
	by string) api.ResentLetter {
	r, err := to.Resend(group, l, change, again, by)
	out := api.ResentLetter{Broker: l.Broker, Offset: l.Offset, Outcome: r.Outcome, At: r.At, Topic: r.Topic,
		CopyPosition: r.CopyAt}
	if err == nil {
		return out
	}
	out.Outcome, out.Why = api.LetterUnknown, problem.Clip(err.Error())
	if call.ResponseCode(err) != 0 {
		out.Outcome = api.LetterRefused
	}
	return out
}

// auditResent records the result for each dead letter.
func auditResent(c *call.Call, letters ...api.ResentLetter) {
	r := audited.AuditRecord(c.Request)
	for _, l := range letters {
		if l.Outcome == "resent" {
			r.Changes = append(r.Changes, audit.Change{Name: fmt.Sprintf("%s offset %d", l.Broker, l.Offset), After: l.Outcome})
		} else {
			audited.AuditFailure(r, l.Outcome == api.LetterUnknown, cmp.Or(l.Why, "a dead letter was not resent: "+l.Outcome))
		}
	}
}
