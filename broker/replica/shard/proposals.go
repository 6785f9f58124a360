package shard

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// guardedProposals are commands and messages with a precondition: the ends of transactions, leases, acknowledgements,
// cancels and locks.
type guardedProposals struct {
	*Shard
	delivered    delivered
	undecidedSeq uint64 // segment that retention kept last because of a half message
}

// Proposal guards a batch with a precondition: a due message's delivery, the end of a transaction, a lease. Its
// commands and messages come into one entry, all or none, and only if the precondition holds when the leader forms that
// entry. So a record in the log is never void, and a member applies it without a check.
type Proposal struct {
	// Keys name the state that the proposal reads and changes. Two proposals with a common key are never on their way
	// at once: the later one waits until the earlier one is applied.
	Keys []uint64
	// Precondition runs on the leader's loop when all entries that touch Keys are applied; it must not block. An error
	// refuses the proposal. It may still change the batch and the commands, but for Buf. now is the entry's time, µs.
	Precondition func(now int64) error
	Commands     []Command
	// Partly leaves out messages whose topic was deleted meanwhile. Without it ErrGone refuses the whole proposal: its
	// record must not name a message that is not there.
	Partly bool
}

// KeyOf makes a key of a piece of state. Hashes may collide: then one proposal waits for another
// without need.
func KeyOf[T comparable](v T) uint64 { return maphash.Comparable(keySeed, v) }

var keySeed = maphash.MakeSeed()

// Command is what a record of the log says besides messages.
type Command struct {
	Kind entry.Kind
	Body []byte
}

const (
	proposalsMax  = 100 * commandsMax // guarded proposals that wait; more are refused
	commandHeader = 8                 // kind and length of a command in an entry
)

// proposals holds the guarded proposals that wait, and the keys of those on their way. The loop owns it.
type proposals struct {
	waiting []*Batch
	claimed map[uint64]struct{} // keys of proposals in entries of this term that are not applied
	passed  map[uint64]struct{} // keys of proposals that wait, of one look
	look    bool                // something waits that was not looked at since the last change
}

func (d *proposals) add(batches []*Batch) {
	if len(batches) > 0 {
		d.waiting, d.look = append(d.waiting, batches...), true
	}
}

// free says that nothing on its way touches the keys, and nothing that was passed over in this look.
func (d *proposals) free(keys []uint64) bool {
	for _, k := range keys {
		if _, taken := d.claimed[k]; taken {
			return false
		}
		if _, older := d.passed[k]; older {
			return false
		}
	}
	return true
}

// pass lets a proposal wait: those behind it that touch the same wait, too, or one with many keys might wait for ever.
func (d *proposals) pass(keys []uint64) {
	for _, k := range keys {
		d.passed[k] = struct{}{}
	}
}

func (d *proposals) claim(keys []uint64) {
	for _, k := range keys {
		d.claimed[k] = struct{}{}
	}
}

// release is called when an entry was applied or refused.
func (d *proposals) release(keys []uint64) {
	for _, k := range keys {
		delete(d.claimed, k)
	}
	d.look = d.look || len(keys) > 0 && len(d.waiting) > 0
}

// begin forgets what proposals of an earlier term touch: all that is left of them was applied or never will be.
func (d *proposals) begin() {
	clear(d.claimed)
	d.look = len(d.waiting) > 0
}

// bytes is the room that a proposal's commands take in an entry.
func (d *Proposal) bytes() (n int64) {
	if d == nil {
		return 0
	}
	for _, c := range d.Commands {
		n += commandHeader + int64(len(c.Body))
	}
	return n
}

// refuse answers a proposal that does not hold, when it is certain that this member leads: one that was cut off does
// not know what was decided meanwhile, and must not say that something is not there.
func (s *guardedProposals) refuse(b *Batch, why error) {
	if s.opts.Bug.Is(inject.RefuseStale) {
		s.answer(b, why)
		return
	}
	s.readers = append(s.readers, func(err error) {
		if err == nil {
			err = why
		}
		s.answer(b, err)
	})
}

// holds says whether a proposal may come into the entry at hand.
func (s *guardedProposals) holds(b *Batch, now int64) error {
	if err := b.Proposal.Precondition(now); err != nil && !s.injected(inject.Unasked, b.Proposal) {
		return err
	}
	if !b.Proposal.Partly && !s.opts.Bug.Is(inject.DropGone) &&
		slices.ContainsFunc(b.Items, func(it Item) bool { return it.Queue.Dead }) {
		return ErrGone
	}
	return nil
}

// takeProposals gives an entry the proposals that hold, in their order, up to about EntryBytes; one that waits for
// another lets those behind it pass. What does not hold any more is refused. bytes are those of messages.
func (s *guardedProposals) takeProposals(p *inflightEntry) (bytes int) {
	kept, n, room := s.proposals.waiting[:0], 0, int64(EntryBytes)
	s.proposals.look = false
	clear(s.proposals.passed)
	for _, b := range s.proposals.waiting {
		full := len(p.batches) > 0 && (n+len(b.Proposal.Commands) > commandsMax || room <= 0)
		if full || !s.proposals.free(b.Proposal.Keys) {
			kept = append(kept, b)
			s.proposals.pass(b.Proposal.Keys)
			s.proposals.look = s.proposals.look || full
			continue
		}
		if err := s.holds(b, p.formed); err != nil {
			s.refuse(b, err)
			continue
		}
		s.injectStrip(b)
		s.proposals.claim(b.Proposal.Keys)
		p.batches, p.keys = append(p.batches, b), append(p.keys, b.Proposal.Keys...)
		n, bytes = n+len(b.Proposal.Commands), bytes+len(b.Buf)
		room -= int64(len(b.Buf)) + b.Proposal.bytes()
	}
	clear(s.proposals.waiting[len(kept):])
	s.proposals.waiting = kept
	return bytes
}

// Decide submits a proposal and waits for its end. Nil: it is applied.
func (s *Shard) Decide(ctx context.Context, b *Batch) error {
	done := make(chan error, 1)
	b.Done = func(b *Batch) { done <- b.Err }
	s.Submit(b)
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUncertain, ctx.Err())
	}
}
