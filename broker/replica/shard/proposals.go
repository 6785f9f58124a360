package shard

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// guardedProposals selects the proposals whose preconditions hold, and applies the records of
// transactions, leases, acks and offsets.
type guardedProposals struct {
	*env
	*raftState
	*stateTables
	*intake
	*pipeline

	lites *liteTopics

	lockNow      atomic.Int64 // the leader's lock clock, in milliseconds
	locking      atomic.Int64 // lock commands that have not completed
	delivered    deliveryRecords
	undecidedSeq uint64       // last segment reported as held back by an open transaction
	wantedBelow  atomic.Int64 // the end of that segment
}

// Proposal guards a batch with a precondition. It is used for writes that depend on the state, such
// as firing a timer, ending a transaction or granting a lease. The commands and messages go into
// one entry atomically, and only if the precondition holds when the leader forms that entry. Every
// record in the log is therefore valid when it is applied.
type Proposal struct {
	// Keys identify the state that the proposal reads and writes. Proposals that share a key are
	// never in flight together: the later one waits until the earlier one has been applied.
	Keys []uint64
	// Precondition runs on the leader's loop once all earlier proposals that share a key have been
	// applied. It must not block. Returning an error rejects the proposal. It may modify Commands
	// and the batch, except for Batch.Buf. now is the entry's timestamp, in Unix microseconds.
	Precondition func(now int64) error
	Commands     []Command
	// AllowPartial drops messages whose topic has been deleted, and stores the rest. By default the whole
	// proposal fails with ErrGone, so that its record cannot refer to a missing message.
	AllowPartial bool
	// CountsAsSend keeps the proposal from using the disk reserve.
	CountsAsSend bool
	freesSpace   bool // retention needs it
}

// KeyOf returns the proposal key for a piece of state. A hash collision only makes one proposal
// wait unnecessarily.
func KeyOf[T comparable](v T) uint64 { return maphash.Comparable(keySeed, v) }

var keySeed = maphash.MakeSeed()

// Command is a state change in a log entry other than a message.
type Command struct {
	Kind entry.Kind
	Body []byte
}

const (
	maxProposals  = 100 * maxCommands // uncompleted guarded proposals; more fail with ErrBusy
	commandHeader = 8                 // bytes for a command's kind and length
)

// proposals holds the guarded proposals that are waiting and the keys of those in flight. Only the
// loop uses it.
type proposals struct {
	waiting   []*Batch
	claimed   map[uint64]struct{} // keys of this term's in-flight proposals
	skipped   map[uint64]struct{} // keys of the proposals skipped in the current scan
	needsScan bool                // a waiting proposal may have become eligible since the last scan
}

func (d *proposals) add(batches []*Batch) {
	if len(batches) > 0 {
		d.waiting, d.needsScan = append(d.waiting, batches...), true
	}
}

// free reports whether none of keys belongs to an in-flight proposal or to one skipped earlier in
// this scan.
func (d *proposals) free(keys []uint64) bool {
	for _, k := range keys {
		if _, taken := d.claimed[k]; taken {
			return false
		}
		if _, older := d.skipped[k]; older {
			return false
		}
	}
	return true
}

// skip blocks later proposals that share any of keys for the rest of this scan. Otherwise a
// proposal with many keys could starve.
func (d *proposals) skip(keys []uint64) {
	for _, k := range keys {
		d.skipped[k] = struct{}{}
	}
}

func (d *proposals) claim(keys []uint64) {
	for _, k := range keys {
		d.claimed[k] = struct{}{}
	}
}

// release frees the keys of an entry that has been applied or has failed.
func (d *proposals) release(keys []uint64) {
	for _, k := range keys {
		delete(d.claimed, k)
	}
	d.needsScan = d.needsScan || len(keys) > 0 && len(d.waiting) > 0
}

// begin frees all keys at the start of a term. Proposals from earlier terms are applied or lost by then.
func (d *proposals) begin() {
	clear(d.claimed)
	d.needsScan = len(d.waiting) > 0
}

// bytes returns the encoded size of the proposal's commands.
func (d *Proposal) bytes() (n int64) {
	if d == nil {
		return 0
	}
	for _, c := range d.Commands {
		n += commandHeader + int64(len(c.Body))
	}
	return n
}

// reject fails a proposal whose precondition does not hold, but only after a read barrier. A partitioned
// leader may have stale state, and must not tell a client that something does not exist.
func (s *guardedProposals) reject(b *Batch, why error) {
	if s.opts.Bug.Is(inject.RejectUnconfirmed) {
		s.completeBatch(b, why)
		return
	}
	s.readers = append(s.readers, func(err error) {
		if err == nil {
			err = why
		}
		s.completeBatch(b, err)
	})
}

// check returns an error if b cannot go into the entry being formed.
func (s *guardedProposals) check(b *Batch, now int64) error {
	if s.outdated(b) {
		return ErrNotLeader
	}
	if err := b.Proposal.Precondition(now); err != nil && !s.injected(inject.SkipPrecondition, b.Proposal) {
		return err
	}
	if !b.Proposal.AllowPartial && !s.opts.Bug.Is(inject.DropDeletedTopicMessages) &&
		slices.ContainsFunc(b.Items, func(it Item) bool { return it.Queue.Dead }) {
		return ErrGone
	}
	return nil
}

// takeProposals moves eligible proposals into p in arrival order, up to about EntryBytes, and
// returns the total size of their messages. A proposal that is blocked on a key stays queued, and
// unrelated ones may overtake it. A proposal whose precondition fails is rejected.
func (s *guardedProposals) takeProposals(p *inflightEntry) (bytes int) {
	kept, n, room := s.proposals.waiting[:0], 0, int64(EntryBytes)
	s.proposals.needsScan = false
	clear(s.proposals.skipped)
	for _, b := range s.proposals.waiting {
		full := len(p.batches) > 0 && (n+len(b.Proposal.Commands) > maxCommands || room <= 0)
		if full || !s.proposals.free(b.Proposal.Keys) {
			kept = append(kept, b)
			s.proposals.skip(b.Proposal.Keys)
			s.proposals.needsScan = s.proposals.needsScan || full
			continue
		}
		if err := s.check(b, p.formed); err != nil {
			s.reject(b, err)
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

// SubmitAndWait submits b and waits for the result. It returns nil once b has been applied, and
// ErrUncertain if ctx ends first.
func (s *Shard) SubmitAndWait(ctx context.Context, b *Batch) error {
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
