package reconcile

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// A slice is regular if its evidence has no gap, and each of its messages and their retries was delivered once and
// acknowledged once. A group that pulls may also have sent messages back, and filtered them with one subscription. The
// store can verify this and count the outcomes, so that no record needs to be read.

// errIrregular means that a slice must be classified from its records.
var errIrregular = errors.New("the slice is not regular")

// regularIf returns err, or else errIrregular if the condition is false or the store cannot count.
func regularIf(condition bool, err error) error {
	if err == nil && !condition || errors.Is(err, errTooManyRecords) || errors.Is(err, errors.ErrUnsupported) {
		return errIrregular
	}
	return err
}

// count sets c.runs to the totals of a regular slice.
func (c *classifier) count(ctx context.Context) error {
	s, of := c.slice, c.slice.origins
	_, of.Minutes = c.copies.within(of.Broker, of.Positions)
	if len(of.Minutes) == 0 && !c.filtersOrPops || c.few(s.spans) || c.copies.loose != nil || !s.tallied() {
		return errIrregular
	}
	p, err := c.checkTotals(ctx, c.active(c.untilNow(c.period.Topic, s.window.FromMicros-clockSlack), s.spans), s.spans)
	if err != nil {
		return err
	}
	counts := map[Outcome]int64{}
	if err = c.countRetries(ctx, p, &of, counts); err != nil {
		return err
	}
	if p.popped {
		err = c.checkPops(ctx, p)
	} else if p.filtered {
		counts[Outcome{Row: Filtered, Reason: string(Filtered)}], err = c.countFiltered(ctx, p)
	}
	rest := sizeOf(s.spans)
	for _, n := range counts {
		rest -= n
	}
	if err = regularIf(rest >= 0, err); err != nil {
		return err
	}
	counts[Outcome{Row: Once, Reason: FirstAttempt}] = rest
	for o, n := range counts {
		if n > 0 {
			c.runs = append(c.runs, run{messages: n, Outcome: o})
		}
	}
	return nil
}

// tallied reports whether the slice's spans are exactly the messages that the trail has for its window.
func (s *slice) tallied() bool {
	return sizeOf(s.spans) == s.stored && !slices.ContainsFunc(s.spans, func(span trail.Span) bool {
		return !tiled(span.Range, s.tallies[span.QueueID])
	})
}

// A pass describes how a group read some spans.
type pass struct {
	records                            trail.LedgerQuery // selects their deliveries and settlements
	spans                              []trail.Span
	subscription                       string
	pulled, popped, filtered, sentBack bool
}

// checkTotals returns errIrregular unless the totals that q selects for spans are regular. Pops are acknowledged out
// of order, so totals cannot verify them, and the caller must also call checkPops.
func (c *classifier) checkTotals(ctx context.Context, q trail.LedgerQuery, spans []trail.Span) (*pass, error) {
	since := c.slice.window.FromMicros - clockSlack
	if q.FromMicros >= q.ToMicros || slices.ContainsFunc(spans, func(s trail.Span) bool {
		k := c.queue(s.Broker, q.Topic, s.QueueID)
		return k.Committed >= 0 && k.Committed < s.To || len(k.unread) > 0 || k.removal != nil && !k.removal.Orderly() || k.log.between(since, 0) != nil ||
			k.shared.between(since, c.slice.window.ToMicros+clockSlack) != nil
	}) {
		return nil, errIrregular
	}
	cells, err := c.cellsOf(ctx, q, spans)
	p, routine, regular := &pass{records: q, spans: spans}, true, true
	first, last := int64(math.MaxInt64), int64(0)
	for _, s := range spans {
		k := c.queue(s.Broker, q.Topic, s.QueueID)
		var plain []trail.Cell // as if the group had neither filtered nor sent back
		for _, cell := range cells[s.QueueID] {
			first, last = min(first, cell.FirstMicros), max(last, cell.LastMicros)
			if fate.KindOf(cell.Outcome) == fate.SentBack {
				p.sentBack = true
				continue
			}
			if cell.Outcome == "" {
				regular = p.add(&cell, k) && regular
			}
			cell.Subscription, cell.Filtered = "", false
			plain = append(plain, cell)
		}
		routine = routine && len(k.eachRoutine(s.Range, plain, nil, func(trail.Range, *trail.Cell, *trail.Cell) {})) == 0
		regular = regular && k.journal.between(since, last+clockSlack) == nil && (!p.filtered || len(k.state) == 0)
	}
	p.records.FromMicros, p.records.ToMicros = first, last+1
	return p, regularIf(regular && p.pulled != p.popped && (routine || p.popped), err)
}

// add includes a cell of deliveries, and reports whether it has the same subscription as the earlier ones.
func (p *pass) add(c *trail.Cell, q *queue) bool {
	popped, subscription := q.Popped(&trail.Delivery{Protocol: c.Protocol}), cmp.Or(c.Subscription, "*")
	p.pulled, p.popped, p.filtered = p.pulled || !popped, p.popped || popped, p.filtered || c.Filtered || filters(subscription)
	p.subscription = cmp.Or(p.subscription, subscription)
	return p.subscription == subscription
}

func (p *pass) sendBacks() trail.SendBackQuery {
	return trail.SendBackQuery{LedgerQuery: p.records, Spans: p.spans, LateMicros: fate.LocalRetryMicros}
}

// countRetries adds the messages that have copies to counts. Each must have been sent back, and so must each of its
// retries that led to another retry or a dead letter.
func (c *classifier) countRetries(ctx context.Context, p *pass, of *trail.Origins, counts map[Outcome]int64) (err error) {
	var chains trail.Chains
	var returned trail.SendBacks
	if len(of.Minutes) > 0 {
		chains, err = c.source.CountChains(ctx, c.widened(), of, c.asOf)
	}
	if err = regularIf(chains.Irregular == 0, err); err == nil && p.sentBack && p.pulled {
		returned, err = c.source.CountSendBacks(ctx, p.sendBacks())
	}
	// The counts do not show whether a message that was sent back late is one of the dead letters.
	if err = regularIf(returned.Messages == chains.Messages && (returned.Late == 0 || chains.Dead == 0), err); err != nil {
		return err
	}
	counts[Outcome{Row: Dead, Reason: string(Dead)}] = chains.Dead
	counts[Outcome{Row: Unknown, Reason: fate.LocalRetry}] = returned.Late
	counts[Outcome{Row: Once, Reason: Retried}] = chains.Messages - chains.Dead - returned.Late
	if chains.Messages == chains.Dead {
		return nil
	}
	since := (c.slice.window.FromMicros - clockSlack) / trail.CellMicros * trail.CellMicros
	p, err = c.checkTotals(ctx, c.untilNow(c.period.RetryTopics()[0], since), []trail.Span{{Broker: of.Broker, Range: chains.Retries}})
	if err != nil {
		return err
	}
	returned = (trail.SendBacks{})
	if p.sentBack {
		q := p.sendBacks()
		q.Of, q.Originals = of, c.widened()
		returned, err = c.source.CountSendBacks(ctx, q)
	}
	return regularIf(p.pulled && !p.filtered && returned.Checksum == chains.Failed && returned.Late == 0, err)
}

// checkPops checks that each message was popped once and acknowledged once.
func (c *classifier) checkPops(ctx context.Context, p *pass) error {
	if p.filtered {
		return errIrregular
	}
	all, err := c.source.CountRecords(ctx, p.records, p.spans)
	all = slices.DeleteFunc(all, func(n trail.RecordCount) bool { return fate.KindOf(n.Outcome) == fate.LeaseChanged })
	return regularIf(len(all) == 2*len(p.spans) && !slices.ContainsFunc(all, func(n trail.RecordCount) bool {
		return !n.Whole || n.Outcome != "" && fate.KindOf(n.Outcome) != fate.Acknowledged
	}), err)
}

// countFiltered returns the number of messages that the subscription rejected. For tags, the broker must have skipped as
// many messages as have another tag, because it also skips messages for other reasons.
func (c *classifier) countFiltered(ctx context.Context, p *pass) (rejected int64, err error) {
	broker, client := message.SplitFilters(p.subscription)
	all, err := c.source.CountRecords(ctx, p.records, p.spans)
	var skipped, tagged, other int64
	for _, n := range all {
		skipped += n.Filtered
		err = regularIf(!n.Inexact && (!n.Unlisted || fate.IsTags(broker)), err)
	}
	if err != nil || !fate.IsTags(broker) || !fate.IsTags(client) {
		return skipped, regularIf(!fate.IsTags(broker) && (!fate.IsTags(client) || !filters(client)), err)
	}
	tags, err := c.source.CountTags(ctx, c.slice.window, p.spans[0].Broker)
	for tag, n := range tags {
		tagged += n
		if !fate.Matches(broker, tag) {
			other += n
		}
		if accepts, _ := fate.Accepts(p.subscription, tag); !accepts {
			rejected += n
		}
	}
	return rejected, regularIf(tagged == sizeOf(p.spans) && other == skipped, err)
}
