package core

import (
	"encoding/binary"
	"errors"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// MessageAt returns the committed message at a log position, or an error if there is none. It finds a message as soon
// as the message can be pulled, and never waits for the shard's goroutine.
func (s *Store) MessageAt(position int64) (message.View, error) {
	index, _, err := s.Shard.Contains(position)
	if errors.Is(err, seglog.ErrCompacted) {
		return s.Shard.Retained(position)
	}
	if err != nil {
		return nil, err
	}
	if index > s.Shard.Visible() {
		return nil, seglog.ErrUnavailable
	}
	var head [4]byte
	if err := s.Shard.ReadAt(head[:], position); err != nil {
		return nil, err
	}
	size := int(int32(binary.BigEndian.Uint32(head[:])))
	if size < 90 || size > seglog.MaxDataBytes {
		return nil, ErrMoved
	}
	raw := make([]byte, size)
	if err := s.Shard.ReadAt(raw, position); err != nil {
		return nil, err
	}
	v, err := message.Parse(raw)
	if err != nil || v.Position() != position {
		return nil, ErrMoved
	}
	if s.indexed(v) {
		return v, nil
	}
	return v, s.verifyMessageStart(index, position)
}

// indexed reports whether the index of v's queue has v, with its position and checksum. That saves reading its log
// entry, which can have thousands of messages under load.
func (s *Store) indexed(v message.View) bool {
	t := s.Index.Lookup(string(v.Topic()))
	if t == nil {
		return false
	}
	q := t.Find(v.QueueID())
	if q == nil {
		return false
	}
	rows, _ := q.Rows(nil, v.QueueOffset(), 1) // after an error, the caller checks the log entry instead
	return len(rows) == 1 && rows[0].Pos == v.Position() && int(rows[0].Size) == len(v) && rows[0].Sum == v.EnvelopeSum() &&
		v.BodyIntact()
}

// TopicDeleted reports whether v belongs to a topic that has been deleted, or to a lite topic that has expired. Such
// messages stay in the log until retention removes them, but must not be served. A message stored before its topic was
// recreated also counts as deleted, unless it is in a holding topic (see message.IsHoldingTopic).
func (s *Store) TopicDeleted(v message.View) bool {
	e, ok := s.Catalog.Topic(string(v.Destination()))
	if message.IsHoldingTopic(v.Topic()) {
		_, own := message.OwnerOf(v.Destination()) // a group's topics are created on first use
		return !ok && !own
	}
	if !ok || e.CreatedPos > v.Position() {
		return true
	}
	if message.IsLite(v.QueueID()) {
		_, ok = s.Shard.Lite().Queue(e.Name, v.QueueID())
	}
	return !ok
}

// verifyMessageStart checks that a message of log entry index starts at position. Bytes inside a
// message body could otherwise pass for a message.
func (s *Store) verifyMessageStart(index uint64, position int64) error {
	found := errors.New("found")
	err := s.Shard.ReadEntry(index, func(r entry.Record) error {
		b, err := entry.Decode(r.Data)
		if err != nil {
			return err
		}
		return b.Messages(func(at int, _ message.View, _ entry.Origin) error {
			if r.DataPos+int64(at) == position {
				return found
			}
			return nil
		})
	})
	if errors.Is(err, found) {
		return nil
	}
	return ErrMoved
}

// Stored reads and verifies the message with a known position and size. Callers may write it to the log
// again under a new checksum, so a corrupt message is an error, and triggers a repair of the log.
func (s *Store) Stored(position int64, size int) (message.View, error) {
	v, err := s.Shard.StoredReader().Message(position, int32(size))
	if err != nil {
		s.Opts.Log.Error("cannot read a message", "position", position, "err", err)
	}
	return v, err
}

// PositionOf returns the log position of the message at a queue offset.
func (s *Store) PositionOf(topic string, queueID int32, offset int64) (int64, *Error) {
	q, refused := s.Queue(topic, queueID)
	if refused != nil {
		return 0, refused
	}
	rows, err := q.Rows(make([]queue.Row, 0, 1), offset, 1)
	if err != nil {
		return 0, s.Unreadable(err)
	}
	if len(rows) == 0 {
		return 0, Reject(CodeNoMessage, "no message at offset %d of %s queue %d", offset, topic, queueID)
	}
	return rows[0].Pos, nil
}

// StoreTime returns the store time of the message at offset at, in Unix ms, or 0 if there is no
// such message, or if it was lost with its file.
func (s *Store) StoreTime(q *queue.Queue, at int64) (int64, *Error) {
	rows, err := q.Rows(nil, at, 1)
	if errors.Is(err, queue.ErrMissing) {
		return 0, nil
	}
	if err != nil || len(rows) == 0 {
		return 0, s.Unreadable(err)
	}
	return rows[0].Millis, nil
}
