package queue

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"slices"
	"sort"

	"github.com/contrailmq/contrail/broker/state/message"
)

// LiteIndex is the separate index for the queues of lite topics. There can be millions of them, so Index stores only
// their keys. For a lite topic, each call to Topic.Queue returns a new Queue that reads from the LiteIndex.
type LiteIndex interface {
	Bounds(topic string, id int32) (minOffset, maxOffset, lastMillis int64)
	Rows(dst []Row, topic string, id int32, offset int64, n int) ([]Row, error)
}

// SetLiteIndex sets the index for lite topics. Call it once, before x is used.
func (x *Index) SetLiteIndex(a LiteIndex) { x.lite = a }

// Lite returns a temporary Queue for the lite topic with the given queue ID. next is the offset that its next message
// will get.
func (t *Topic) Lite(id int32, next int64) *Queue {
	return &Queue{Topic: t.Name, ID: id, Head: -1, Tail: -1, Next: next, Dead: !t.Live(), lite: t.lite}
}

// LiteRun is the number of consecutive offsets of a lite topic that share an index key.
const LiteRun = 16

// LiteKey returns the index key for the group of LiteRun offsets that contains offset.
func LiteKey(id int32, offset int64) []byte {
	b := binary.LittleEndian.AppendUint32(make([]byte, 0, 12), uint32(id))
	return binary.LittleEndian.AppendUint64(b, uint64(offset/LiteRun))
}

// AddLite indexes a lite topic's message under its LiteKey. It ignores other messages.
func (w Writer) AddLite(t *Topic, v message.View, pos int64) {
	if id := v.QueueID(); message.IsLite(id) {
		w.AddKey(t, LiteKey(id, v.QueueOffset()), pos)
	}
}

// ResentKey is the index key of all dead letters that were resent to the lite topics of a parent
// topic. It is needed because lite queues cannot list their messages by segment.
var ResentKey = []byte("\x00resent")

// AddResent indexes a resent copy of a dead letter under originalKey, which identifies the dead letter. In a lite
// topic, it also indexes the copy under ResentKey.
func (w Writer) AddResent(t *Topic, v message.View, originalKey []byte, pos int64) {
	w.AddKey(t, originalKey, pos)
	if message.IsLite(v.QueueID()) {
		w.AddKey(t, ResentKey, pos)
	}
}

// FindSealed calls accept with the position of each message that may have the key, newest first, until accept returns false or an
// error. It searches only the sealed segments and retained files up to and including upTo, and can repeat a position.
func (x *Index) FindSealed(topic string, key []byte, upTo uint64, accept func(pos int64) (more bool, err error)) error {
	h := keyHash(topicKeySeed(topic), key)
	x.mu.RLock()
	segs := x.segments
	x.mu.RUnlock()
	n := sort.Search(len(segs), func(i int) bool { return segs[i].seq > upTo })
	more, err := findSealed(segs[:n], h, accept)
	if !more || err != nil {
		return err
	}
	// A segment is dropped only after its file has been added, so this later list has any that was dropped during the search.
	x.mu.RLock()
	segs = slices.Clone(x.retained)
	x.mu.RUnlock()
	n = sort.Search(len(segs), func(i int) bool { return segs[i].seq >= upTo }) // a merged file has the number of its last segment
	_, err = findSealed(segs[:min(n+1, len(segs))], h, accept)
	return err
}

func findSealed(segs []*segmentIndex, h uint64, accept func(pos int64) (bool, error)) (more bool, err error) {
	for _, seg := range slices.Backward(segs) {
		seg.mu.RLock()
		side := seg.side
		seg.mu.RUnlock()
		if side == nil {
			continue
		}
		positions, err := side.find(h)
		if errors.Is(err, fs.ErrClosed) {
			break // retention deleted this segment and all older ones
		}
		if err != nil {
			return false, err
		}
		for _, pos := range slices.Backward(positions) {
			if more, err := accept(pos); !more || err != nil {
				return false, err
			}
		}
	}
	return true, nil
}
