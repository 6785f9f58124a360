//go:build injectbugs

package shard

import (
	"encoding/binary"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// This file holds the injected bugs that need more than a condition. See package inject.

// injected reports whether bug is selected for the kind of the proposal's first command.
func (s *env) injected(bug inject.Bug, p *Proposal) bool {
	return p != nil && len(p.Commands) > 0 && s.opts.Bug.IsFor(bug, uint8(p.Commands[0].Kind))
}

// injectEarlyAnswer completes proposals before their entry is applied.
func (s *env) injectEarlyAnswer(batches []*Batch) {
	for _, b := range batches {
		if s.injected(inject.AckBeforeApply, b.Proposal) {
			b.Done(b)
			b.Done = func(*Batch) {}
		}
	}
}

// injectStrip removes a proposal's commands or its messages.
func (s *env) injectStrip(b *Batch) {
	if s.injected(inject.DropCommands, b.Proposal) {
		b.Proposal.Commands = nil
	}
	if s.injected(inject.DropMessages, b.Proposal) {
		b.Items = nil
	}
}

// injectForget discards the restored state that commands of one kind produced.
func (s *checkpoints) injectForget() {
	if !s.opts.Bug.Is(inject.ForgetCommands) {
		return
	}
	switch entry.Kind(s.opts.Bug.Kind) {
	case entry.KindTimerCancel:
		s.timers.ForgetCanceled()
	case entry.KindTxnEnd:
		s.txn.ForgetDecided()
	case entry.KindSentBack:
		s.deliveries.ForgetSentBack()
	case entry.KindPopLease:
		s.deliveries.ForgetLeases()
	}
}

// acksUnchecked returns a record for each ack without validating it.
func acksUnchecked(k delivery.Key, now int64, all []*delivery.SettleRequest) (out []entry.PopAcks) {
	for _, e := range all {
		e.Err = nil
		if e.VisibleMillis == 0 {
			out = append(out, entry.PopAcks{Group: k.Group, Topic: k.Topic, QueueID: k.QueueID, Client: e.Client,
				AtMillis: now, Acks: []entry.PopAck{e.Ack}})
		}
	}
	return out
}

// loadUnchecked reads the message at pos without verifying the checksum of its entry.
func (r *StoredReader) loadUnchecked(pos int64) error {
	var head [4]byte
	if err := r.s.ReadAt(head[:], pos); err != nil {
		return err
	}
	r.data, r.dataPos = make([]byte, binary.BigEndian.Uint32(head[:])&0xfffff), pos
	return r.s.ReadAt(r.data, pos)
}

// fireSpan returns the range of timers that job fires. With FireAgain it starts at the current cursor.
func (s *env) fireSpan(job *fireJob, cursor timer.Cursor) (from, to timer.Cursor) {
	if !s.opts.Bug.Is(inject.FireAgain) || job.from == cursor {
		return job.from, job.to
	}
	to = job.to
	if !cursor.Before(to) {
		to = timer.Cursor{Due: cursor.Due, Pos: cursor.Pos + 1}
	}
	return cursor, to
}
