package shard

import (
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// StoredReader reads messages that are to be stored again. They get new checksums on every member, so body and
// properties must be as they were stored: each message is checked with the checksum of its entry. Corruption is an
// error, and is repaired from the other members. Without others a message with an intact body is taken. Messages of one
// entry, one after the other, cost one read. Not safe for concurrent use.
type StoredReader struct {
	s       *Shard
	data    []byte // of the last entry
	dataPos int64
}

// HalfMessage reads an open half message that is to be stored again, likewise. Most can be checked by themselves.
func (s *Shard) HalfMessage(h *txn.Half) (message.View, error) {
	if h.Sum != 0 {
		raw, err := s.Message(nil, h.Position, int(h.Size))
		if err == nil && (crc32.Checksum(raw, castagnoli) == h.Sum || s.opts.Bug.Is(inject.TrustStored)) {
			return placed(raw, h.Position)
		}
	}
	return s.StoredReader().Message(h.Position, h.Size)
}

// StoredReader gives one.
func (s *Shard) StoredReader() *StoredReader { return &StoredReader{s: s} }

// Message reads one, of so many bytes at a position. The view is valid until the next call.
func (r *StoredReader) Message(pos int64, size int32) (message.View, error) {
	if pos < r.dataPos || pos+int64(size) > r.dataPos+int64(len(r.data)) {
		err := r.load(pos)
		var damage *seglog.CorruptError
		if errors.As(err, &damage) && r.s.onlyCopy() {
			return r.s.wholeMessage(pos, size)
		}
		if errors.Is(err, seglog.ErrCompacted) {
			return r.s.Kept(pos)
		}
		if err != nil {
			return nil, fmt.Errorf("message of %d bytes at position %d: %w", size, pos, err)
		}
	}
	at := pos - r.dataPos
	if at < 0 || at+int64(size) > int64(len(r.data)) {
		return nil, fmt.Errorf("message of %d bytes at position %d: %w", size, pos, seglog.ErrUnavailable)
	}
	return placed(r.data[at:at+int64(size)], pos)
}

// load reads the entry that holds a position. Its messages are in their queues before it is fully applied.
func (r *StoredReader) load(pos int64) error {
	r.data, r.dataPos = r.data[:0], 0
	index, _, err := r.s.Contains(pos)
	if err != nil {
		return err
	}
	if r.s.opts.Bug.Is(inject.TrustStored) {
		return r.loadUnchecked(pos)
	}
	return r.s.ReadEntry(index, func(e entry.Record) error {
		r.data, r.dataPos = append(r.data, e.Data...), e.DataPos
		return nil
	})
}

// onlyCopy says that no other member has what this one lost.
func (s *Shard) onlyCopy() bool {
	m := s.Status().Members
	return len(m.Voters) == 1 && len(m.Outgoing) == 0
}

func (s *Shard) wholeMessage(pos int64, size int32) (message.View, error) {
	raw, err := s.Message(nil, pos, int(size))
	if err != nil {
		return nil, err
	}
	v, err := placed(raw, pos)
	if err == nil && !v.Whole() {
		err = fmt.Errorf("message at position %d: %w", pos, errLost)
	}
	return v, err
}

// placed is the message that says it stands at a position.
func placed(raw []byte, pos int64) (message.View, error) {
	v, err := message.Parse(raw)
	if err == nil && v.Position() != pos {
		err = fmt.Errorf("the message says that it stands at position %d", v.Position())
	}
	if err != nil {
		return nil, fmt.Errorf("message at position %d: %w", pos, err)
	}
	return v, nil
}

// toServed has messages that waited go to queues that are written and read. The queue for which one was sent may have
// been taken away meanwhile; those of one queue stay together.
func (s *Shard) toServed(items []Item) {
	var topic catalog.Entry
	for i := range items {
		q := items[i].Queue
		if q.Topic != topic.Name {
			topic, _ = s.catalog.Topic(q.Topic)
		}
		if n := topic.Served(); n > 0 && q.ID >= n && !q.Dead && !message.IsLite(q.ID) {
			items[i].Queue = s.index.Topic(topic.Name, topic.CreatedPos).Queue(q.ID % n)
		}
	}
}
