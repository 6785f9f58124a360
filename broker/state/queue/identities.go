package queue

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// AddIdentity stores the hash by which the message at pos is deduplicated. It is a key with a negative position.
func (w Writer) AddIdentity(hash uint64, pos int64) { w.seg.keys.add(keyEntry{hash, -pos}, &w.seg.mu) }

// Identities calls f for what AddIdentity has stored in a sealed segment, in the order of the log.
func (x *Index) Identities(seq uint64, f func(hash uint64, pos int64)) error {
	seg := x.segment(seq)
	if seg == nil || seg.side == nil || seg.side.keys == 0 {
		return nil
	}
	b := make([]byte, seg.side.keys*keyBytes)
	_, err := seg.side.file.ReadAt(b, seg.side.keysAt)
	type identity struct {
		hash uint64
		pos  int64
	}
	var all []identity
	for ; err == nil && len(b) > 0; b = b[keyBytes:] {
		if pos := int64(binary.LittleEndian.Uint64(b[8:])); pos < 0 {
			all = append(all, identity{binary.LittleEndian.Uint64(b), -pos})
		}
	}
	// The sidecar is sorted by hash, but a window takes its last identity for the newest.
	slices.SortFunc(all, func(a, b identity) int { return cmp.Compare(a.pos, b.pos) })
	for _, id := range all {
		f(id.hash, id.pos)
	}
	return err
}
