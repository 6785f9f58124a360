package pop

import (
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
)

const (
	BatchAcksMax = maxBatchAcks
	ReviveMax    = maxReviveMessages
)

// Unpack gives the offsets that a batch ack names.
func (s *Service) Unpack(a *BatchAck) (offsets []int64, rerr *core.Error) {
	all, rerr := s.unpack(a)
	for i := range all {
		offsets = append(offsets, all[i].ack.Offset)
	}
	return offsets, rerr
}

// Revival is what one proposal takes of leases, and those that are left.
func (s *Service) Revival(k delivery.Key, g catalog.Group, leases []delivery.Lease) (*shard.Revival, []delivery.Lease,
	error) {
	r := &revival{s: s, key: k, group: g, from: s.store.Shard.StoredReader()}
	left, err := r.fill(leases)
	return &r.out, left, err
}

// Scopes is how many groups and topics somebody waits for.
func (s *Service) Scopes() (groups, topics int) { return len(s.waits.scopes), len(s.waits.topics) }
