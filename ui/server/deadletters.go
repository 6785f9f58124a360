package server

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Limits on dead-letter requests.
const (
	letterChunk   = 200  // dead letters per read from a broker group
	maxLetterScan = 5000 // dead letters examined per request
	// maxEditBytes fits the broker's largest possible message (15 MiB) in base64.
	maxEditBytes  = 21 << 20
	maxResend     = 100              // per request; the console sends several requests for more
	resendTimeout = 15 * time.Second // dead letters not reached by then are skipped
)

const responseGroupMissing = 26 // ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST

// letterFilter selects dead letters. Empty fields match everything.
type letterFilter struct {
	topic, tag, key, id, state, reason string
	attempts                           int64      // 0 matches any number
	from, to                           int64      // range of dead-lettering times, Unix µs
	team                               *teamScope // if not nil, hides the dead letters of topics that this user does not see
}

// Values of letterFilter.state.
const (
	letterOpen   = "open" // not resent
	letterResent = "resent"
)

// letterReasons lists the reasons for dead-lettering. The last matches dead letters without a
// recorded reason.
var letterReasons = []string{message.DeadFailed, message.DeadTimeout, message.DeadRequested, message.DeadUnblocked,
	reasonUnknown}

const reasonUnknown = "unknown"

func (p *params) letterFilter() letterFilter {
	f := letterFilter{topic: p.text("topic"), tag: p.text("tag"), key: p.text("key"), id: p.id(),
		state: p.text("state"), reason: p.text("reason"), attempts: p.number("attempts", 0), from: p.time("from", 0),
		to: p.time("to", math.MaxInt64), team: p.team}
	switch {
	case f.state != "" && f.state != letterOpen && f.state != letterResent:
		p.fail(badParam("state", f.state, oneOf(letterOpen, letterResent)))
	case f.reason != "" && !slices.Contains(letterReasons, f.reason):
		p.fail(badParam("reason", f.reason, oneOf(letterReasons...)))
	case f.from >= f.to:
		p.fail(reversedRange(f.from, f.to))
	}
	return f
}

func (f *letterFilter) match(d *inspect.DeadLetter) bool {
	is := func(wanted, value string) bool { return wanted == "" || wanted == value }
	at := d.Stored * 1000
	return is(f.topic, d.Topic) && is(f.tag, d.Tags) && (f.key == "" || message.HasKey(d.Keys, f.key)) &&
		(f.id == "" || parse.SameID(f.id, d.UniqKey) || strings.EqualFold(f.id, d.Origin)) &&
		is(f.reason, cmp.Or(d.Reason, reasonUnknown)) &&
		(f.attempts == 0 || f.attempts == int64(d.Attempts)) &&
		(f.state == "" || (f.state == letterResent) == (d.Resent != 0)) &&
		at >= f.from && at < f.to && (f.team == nil || f.team.SeesTopic(d.Topic))
}

// letterWalk iterates over a consumer group's dead letters in all broker groups, newest first.
type letterWalk struct {
	list  func(broker string, from int64, limit int) (inspect.DeadLetterList, error)
	heads []letterHead
	total int64
	// deletesAt is when retention will delete the oldest dead letter, in Unix ms, or 0 if that is unknown.
	deletesAt int64
}

// letterHead is the position of a letterWalk in one broker group.
type letterHead struct {
	broker        string
	first, before int64                // the offsets [first, before) have not been read yet
	rows          []inspect.DeadLetter // read but not yet returned, in ascending order
}

// newLetterWalk starts at the newest dead letters, or below the offsets in before if it continues
// an earlier walk.
func newLetterWalk(l Letters, group string, brokers []string, before map[string]int64) (*letterWalk, error) {
	w := &letterWalk{list: func(broker string, from int64, limit int) (inspect.DeadLetterList, error) {
		return l.DeadLetters(broker, group, from, limit)
	}}
	known := false
	for _, b := range brokers {
		list, err := w.list(b, 0, 0)
		if responseCode(err) == responseGroupMissing {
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
		return nil, notFound("no such consumer group", group)
	}
	return w, nil
}

// next returns the newest remaining dead letter, or false if there are no more.
func (w *letterWalk) next() (inspect.DeadLetter, bool, error) {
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
		from := max(h.first, h.before-letterChunk)
		list, err := w.list(h.broker, from, int(h.before-from))
		if err != nil {
			return err
		}
		h.rows = slices.DeleteFunc(list.Letters, func(d inspect.DeadLetter) bool { return d.Offset >= h.before })
		h.first, h.before = max(h.first, list.First), from
	}
	return nil
}

// cursor returns the position from which a later walk can continue, or "" at the end.
func (w *letterWalk) cursor() string {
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

func parseCursor(text string) (map[string]int64, error) {
	before := map[string]int64{}
	if text == "" {
		return before, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		at := strings.LastIndexByte(part, ':')
		n, err := strconv.ParseInt(part[at+1:], 10, 64)
		if at < 0 || err != nil || n < 0 {
			return nil, badParam("before", text, "the value of next in an earlier response")
		}
		before[part[:at]] = n
	}
	return before, nil
}

// deadLetterService lists, clusters, exports and resends dead letters.
type deadLetterService struct {
	broker   Broker
	omitted  func() []string // may be nil
	operator Operator        // may be nil
	trail    trail.Reader
	gate     *actionGate
	perms    *permissions
	slots    *querySlots
	store    *messageStore
}

// deadLetters returns a page of matching dead letters, newest first.
func (s *deadLetterService) deadLetters(c echo.Context) error {
	p := paramsOf(c)
	f, limit := p.letterFilter(), p.limit()
	before, err := parseCursor(p.text("before"))
	if err != nil {
		p.fail(err)
	}
	_, w, err := s.walkLetters(c, p, before)
	if err != nil {
		return err
	}
	out := api.DeadLetters{Total: w.total, DeletesAt: w.deletesAt}
	for len(out.Letters) < limit && out.Scanned < maxLetterScan && c.Request().Context().Err() == nil {
		d, ok, err := w.next()
		if err != nil {
			return lettersFailed(err)
		}
		if !ok {
			break
		}
		out.Scanned++
		if f.match(&d) {
			out.Letters = append(out.Letters, d)
		}
	}
	out.Next = w.cursor()
	return writeJSON(c, out)
}

func (s *deadLetterService) walkLetters(c echo.Context, p *params, before map[string]int64) (group string, w *letterWalk,
	err error) {
	group, err = pathParam(c, "group")
	if err == nil {
		err = p.err
	}
	if err == nil {
		err = s.perms.mayRead(c.Request(), []byte(message.DeadPrefix+group))
	}
	if err != nil {
		return group, nil, err
	}
	o, err := requireOperator(s.operator)
	if err == nil && p.text("key") != "" && p.text("topic") == "" {
		err = requireKeys(c.Request().Context(), s.topicsOf(group)...)
	}
	if err != nil {
		return group, nil, err
	}
	w, err = newLetterWalk(o, group, brokerGroups(s.broker), before)
	if err != nil {
		return group, nil, lettersFailed(err)
	}
	return group, w, nil
}

// topicsOf returns the topics that a group's dead letters can come from. If the group has no offsets, that may be any.
func (s *deadLetterService) topicsOf(group string) (topics []string) {
	g, _ := s.broker.InspectGroup(group)
	for i := range g.Queues {
		if isUserTopic(g.Queues[i].Topic) {
			topics = append(topics, g.Queues[i].Topic)
		}
	}
	if len(topics) == 0 {
		return []string{message.DeadPrefix + group}
	}
	return topics
}

func lettersFailed(err error) error { return brokerFailed("cannot read the dead letters", err) }

// brokerFailed returns err if it is a problem already, and otherwise a 502 problem with the given title.
func brokerFailed(title string, err error) error {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	return &problem{Status: 502, Title: title, Detail: clip(trail.ErrorText(err)), Next: "try again",
		Cause: err}
}

// resendLetters redelivers dead letters one by one and reports the outcome of each.
func (s *deadLetterService) resendLetters(c echo.Context) error {
	var b api.ResendLetters
	if err := s.gate.readAction(c, &b); err != nil {
		return err
	}
	group, err := pathParam(c, "group")
	if err == nil {
		err = checkCount("letters", len(b.Letters), maxResend)
	}
	if err == nil {
		err = s.checkLetters(b.Letters)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Request().Context(), resendTimeout)
	defer cancel()
	out := api.ResentLetters{}
	done := 0
	for _, l := range b.Letters {
		r := api.ResentLetter{Broker: l.Broker, Offset: l.Offset, Outcome: api.LetterNotTried,
			Why: fmt.Sprintf("the request timed out after %v", resendTimeout)}
		switch t := teamOf(ctx); {
		case ctx.Err() != nil:
		case t != nil && !t.seesLetter(s.operator, group, l):
			r.Outcome, r.Why = api.LetterRefused, "no such dead letter on this node"
		default:
			r = resendOne(l, s.operator, group, nil, b.Again, actor(c))
		}
		if r.Outcome == "resent" {
			done++
		}
		out.Outcomes = append(out.Outcomes, r)
	}
	s.gate.audit(c, "resend dead letters", nil, "group", group, "asked", len(b.Letters), "resent", done, "again", b.Again)
	auditResent(c, out.Outcomes...)
	return writeJSON(c, out)
}

func (s *deadLetterService) checkLetters(letters []api.LetterRef) error {
	brokers := brokerGroups(s.broker)
	for _, l := range letters {
		if !slices.Contains(brokers, l.Broker) {
			return badParam("broker", l.Broker, oneOf(brokers...))
		}
		if l.Offset < 0 {
			return badParam("offset", strconv.FormatInt(l.Offset, 10), "0 or greater")
		}
	}
	return nil
}

// resendChanged redelivers a copy of a dead letter with a different body, tag, keys or properties.
func (s *deadLetterService) resendChanged(c echo.Context) error {
	var b api.ResendChanged
	err := s.gate.readLargeAction(c, maxEditBytes, &b)
	if err != nil {
		return err
	}
	group, err := pathParam(c, "group")
	l := api.LetterRef{Broker: b.Broker, Offset: b.Offset}
	if err == nil {
		err = s.checkLetters([]api.LetterRef{l})
	}
	if err == nil {
		err = s.mayEdit(c, group, l)
	}
	if err != nil {
		return err
	}
	change := &inspect.LetterChange{Tags: b.Tags, Keys: b.Keys, Properties: b.Properties, Remove: b.Remove}
	if b.Body != nil {
		change.NewBody, change.Body = true, []byte(*b.Body)
		switch b.Encoding {
		case "", "text":
		case "base64":
			change.Body, err = base64.StdEncoding.DecodeString(*b.Body)
			if err != nil {
				return badParam("body", *b.Body, "valid base64, because bodyEncoding is base64")
			}
		default:
			return badParam("bodyEncoding", b.Encoding, "one of text, base64")
		}
	}
	r := resendOne(l, s.operator, group, change, b.Again, actor(c))
	s.gate.audit(c, "resend a changed dead letter", nil, "group", group, "broker", b.Broker, "offset", b.Offset, "outcome",
		r.Outcome, "again", b.Again)
	auditResent(c, r)
	return writeJSON(c, r)
}

// mayEdit returns an error unless the user may send to a dead letter's original topic, because consumers see the
// edited copy as a message of that topic.
func (s *deadLetterService) mayEdit(c echo.Context, group string, l api.LetterRef) error {
	if userOf(c.Request()) == nil && len(maskOf(c.Request().Context())) == 0 {
		return nil
	}
	list, err := s.operator.DeadLetters(l.Broker, group, l.Offset, 1)
	if err != nil {
		return lettersFailed(err)
	}
	// The list starts at the next dead letter if the requested one has expired. It is empty if the leader has stored
	// the requested one but this node has not applied it yet.
	t := teamOf(c.Request().Context())
	if len(list.Letters) == 0 || list.Letters[0].Offset != l.Offset || t != nil && !t.SeesTopic(list.Letters[0].Topic) {
		return notFound("no such dead letter on this node", fmt.Sprintf("%s offset %d", l.Broker, l.Offset))
	}
	// An edit of the masked copy would replace the real values with the mask.
	return cmp.Or(s.perms.maySend(c.Request(), list.Letters[0].Topic),
		requireUnmasked(c.Request().Context(), list.Letters[0].Topic, "editing a dead letter"))
}

func resendOne(l api.LetterRef, to Letters, group string, change *inspect.LetterChange, again bool,
	by string) api.ResentLetter {
	r, err := to.Resend(group, l, change, again, by)
	out := api.ResentLetter{Broker: l.Broker, Offset: l.Offset, Outcome: r.Outcome, At: r.At, Topic: r.Topic,
		CopyPosition: r.CopyAt}
	if err == nil {
		return out
	}
	out.Outcome, out.Why = api.LetterUnknown, clip(err.Error())
	if responseCode(err) != 0 {
		out.Outcome = api.LetterRefused
	}
	return out
}
