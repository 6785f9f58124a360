package shard

import (
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
)

// Deliveries returns the applied state of pop leases and sent-back messages.
func (s *Shard) Deliveries() *delivery.Table { return s.deliveries }

// deliveryRecords holds reusable buffers for decoding delivery commands.
type deliveryRecords struct {
	lease  entry.PopLease
	acks   entry.PopAcks
	change entry.PopChange
	revive entry.PopRevive
}

// applyDelivery applies a lease, ack, visibility change, revival or send-back. Leases, acks and
// revivals also update the group's consumer offset.
func (s *guardedProposals) applyDelivery(k entry.Kind, body []byte) error {
	d := &s.delivered
	switch k {
	case entry.KindPopLease:
		r := &d.lease
		if err := entry.DecodePopLease(body, r); err != nil || s.lites.gone(r.Topic, r.QueueID) {
			return err
		}
		low, err := s.lease(r)
		if s.lites.late(r.Topic, r.QueueID, err) {
			return nil
		}
		return s.commitOffset(entry.Offset{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID, Client: r.Client, Offset: low},
			r.PopMillis, err)
	case entry.KindPopAck:
		r := &d.acks
		if err := entry.DecodePopAcks(body, r); err != nil || s.lites.gone(r.Topic, r.QueueID) {
			return err
		}
		low, err := s.deliveries.Ack(r)
		if s.lites.late(r.Topic, r.QueueID, err) {
			return nil
		}
		return s.commitOffset(entry.Offset{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID, Client: r.Client, Offset: low},
			r.AtMillis, err)
	case entry.KindPopChange:
		err := entry.DecodePopChange(body, &d.change)
		if err != nil || s.lites.gone(d.change.Topic, d.change.QueueID) {
			return err
		}
		_, err = s.deliveries.Change(&d.change) // the message stays in flight, so the offset does not move
		if s.lites.late(d.change.Topic, d.change.QueueID, err) {
			return nil
		}
		return err
	case entry.KindPopRevive:
		r := &d.revive
		if err := entry.DecodePopRevive(body, r); err != nil {
			return err
		}
		low, err := s.deliveries.Revive(r)
		return s.commitOffset(entry.Offset{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID, Offset: low}, r.AtMillis, err)
	}
	return entry.DecodeSentBacks(body, s.sendBack)
}

func (s *guardedProposals) lease(r *entry.PopLease) (low int64, err error) {
	if !r.ByKey {
		return s.deliveries.Lease(r)
	}
	c, _ := s.offsets.Applied(offset.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID})
	return s.deliveries.LeaseByKey(r, c.Offset)
}

// commitOffset applies the consumer offset that results from a record, unless applying the record
// failed with err.
func (s *guardedProposals) commitOffset(o entry.Offset, millis int64, err error) error {
	if err != nil {
		return err
	}
	o.AtMicros = millis * 1000
	s.commit(entry.KindOffsets, &o)
	return nil
}

func (s *guardedProposals) sendBack(r *entry.SentBack) error {
	c, _ := s.offsets.Applied(offset.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID})
	return s.deliveries.SendBack(r, c.Offset)
}

// SendBackProposal returns a proposal that records that a consumer sent a message back. The caller
// adds the message's copy to the same batch. A duplicate is rejected with delivery.ErrSentBack.
func (s *Shard) SendBackProposal(r *entry.SentBack) *Proposal {
	d := &Proposal{Keys: []uint64{KeyOf(sentBackKey{delivery.Key{Group: r.Group, Topic: r.Topic, QueueID: r.QueueID},
		r.Offset})}}
	d.Precondition = func(now int64) error {
		r.AtMillis = now / 1000
		d.Commands = []Command{{entry.KindSentBack, entry.AppendSentBack(nil, r)}}
		return s.deliveries.CanSendBack(r)
	}
	return d
}

type sentBackKey struct {
	delivery.Key
	offset int64
}

// commit applies an offset commit or reset, and drops the delivery state that it makes obsolete.
func (s *guardedProposals) commit(k entry.Kind, o *entry.Offset) {
	defer s.changed.Groups.Add(o.Group)
	s.offsets.Apply(o)
	at := delivery.Key{Group: o.Group, Topic: o.Topic, QueueID: o.QueueID}
	if k == entry.KindOffsetReset {
		s.deliveries.ResetQueue(at)
		return
	}
	s.deliveries.PruneSentBack(at, o.Offset)
	s.deliveries.Pass(at, o.Offset)
}
