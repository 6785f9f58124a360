package transport

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const (
	headBytes  = 64 << 10 // initial size of a builder's header buffer
	headKeep   = 1 << 20  // a header buffer that has grown beyond this is discarded
	maxInline  = 256      // data up to this size is copied instead of getting its own writev buffer
	pieceBytes = 1 << 20  // largest single buffer of a writev
)

// Presence bits. Raft's fields are optional, and the encoding preserves which ones are set.
const (
	hasType = 1 << iota
	hasTo
	hasFrom
	hasTerm
	hasLogTerm
	hasIndex
	hasCommit
	hasVote
	hasReject
	hasRejectHint
	hasContext
	hasSnapshot
	messageFields
)

const (
	entryTerm = 1 << iota
	entryIndex
	entryType
	entryData
	entryFields
)

// builder encodes frames for one writev call. Headers are written to one buffer, and large data is
// referenced without copying.
type builder struct {
	head []byte // must not be reallocated while bufs points into it
	bufs net.Buffers
	used int // bytes of head that are already in bufs
	size int // total size of the frames
	crc  uint32
	sum  int // bytes of head that are already included in crc
}

func (b *builder) reset() {
	if cap(b.head) > headKeep || b.head == nil {
		b.head = make([]byte, 0, headBytes)
	}
	clear(b.bufs)
	b.head, b.bufs, b.used, b.size = b.head[:0], b.bufs[:0], 0, 0
}

// reserve reports whether head has space for n more bytes. If head is empty, it grows as needed.
func (b *builder) reserve(n int) bool {
	if cap(b.head)-len(b.head) >= n {
		return true
	}
	if len(b.head) > 0 {
		return false
	}
	b.head = make([]byte, 0, max(n, headBytes))
	return true
}

// begin starts a frame and returns its offset in head.
func (b *builder) begin(kind uint8, group string, payload int) int {
	start := len(b.head)
	b.head = appendHeader(b.head, kind, group, payload)
	b.crc, b.sum = crc32.Checksum(b.head[start:start+8], castagnoli), start+frameHead
	b.size += frameHead + len(group) + payload
	return start
}

// data adds p to the frame. It copies p only if it is small, in which case the space must have been
// reserved.
func (b *builder) data(p []byte) {
	if len(p) <= maxInline {
		b.head = append(b.head, p...)
		return
	}
	b.crc = crc32.Update(crc32.Update(b.crc, castagnoli, b.head[b.sum:]), castagnoli, p)
	b.sum = len(b.head)
	b.endBuffer()
	for len(p) > pieceBytes {
		b.bufs, p = append(b.bufs, p[:pieceBytes]), p[pieceBytes:]
	}
	b.bufs = append(b.bufs, p)
}

// end sets the checksum of the frame at offset start.
func (b *builder) end(start int) {
	crc := crc32.Update(b.crc, castagnoli, b.head[b.sum:])
	binary.LittleEndian.PutUint32(b.head[start+8:], crc)
}

// endBuffer appends to bufs the bytes of head that are not in bufs yet.
func (b *builder) endBuffer() {
	if n := len(b.head); n > b.used {
		b.bufs = append(b.bufs, b.head[b.used:n:n])
		b.used = n
	}
}

// messageRoom returns the maximum header space that builder.message needs for m, including copied data.
func messageRoom(group string, m *pb.Message) int {
	n := frameHead + len(group) + messageHead + len(m.Entries)*entryHead + 2*maxInline // context and snapshot
	for _, e := range m.Entries {
		if len(e.Data) <= maxInline {
			n += len(e.Data)
		}
	}
	return n
}

// messageSize returns the size of m's frame.
func messageSize(group string, m *pb.Message) int {
	n := frameHead + len(group) + messageHead + len(m.Entries)*entryHead + len(m.Context)
	if m.Snapshot != nil {
		n += proto.Size(m.Snapshot)
	}
	for _, e := range m.Entries {
		n += len(e.Data)
	}
	return n
}

// message appends a raft message. size must be its messageSize, and its messageRoom must have been
// reserved. m.Responses is not encoded, because only raft's local storage messages use it.
func (b *builder) message(group string, m *pb.Message, size int) error {
	var snap []byte
	if m.Snapshot != nil {
		var err error
		snap, err = proto.Marshal(m.Snapshot)
		if err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
	}
	start := b.begin(kindMessage, group, size-frameHead-len(group))
	b.head = appendFields(b.head, m, len(snap))
	b.data(m.Context)
	b.data(snap)
	for _, e := range m.Entries {
		b.head = appendEntry(b.head, e)
		b.data(e.Data)
	}
	b.end(start)
	return nil
}

func appendFields(dst []byte, m *pb.Message, snap int) []byte {
	le, reject := binary.LittleEndian, byte(0)
	if m.GetReject() {
		reject = 1
	}
	dst = le.AppendUint16(dst, fieldsOf(m))
	dst = append(dst, byte(m.GetType()), reject)
	dst = le.AppendUint64(dst, m.GetTo())
	dst = le.AppendUint64(dst, m.GetFrom())
	dst = le.AppendUint64(dst, m.GetTerm())
	dst = le.AppendUint64(dst, m.GetLogTerm())
	dst = le.AppendUint64(dst, m.GetIndex())
	dst = le.AppendUint64(dst, m.GetCommit())
	dst = le.AppendUint64(dst, m.GetVote())
	dst = le.AppendUint64(dst, m.GetRejectHint())
	dst = le.AppendUint32(dst, uint32(len(m.Context)))
	dst = le.AppendUint32(dst, uint32(snap))
	return le.AppendUint32(dst, uint32(len(m.Entries)))
}

func fieldsOf(m *pb.Message) uint16 {
	f := presenceBit(m.Type, hasType) | presenceBit(m.To, hasTo) | presenceBit(m.From, hasFrom) |
		presenceBit(m.Term, hasTerm) | presenceBit(m.LogTerm, hasLogTerm) | presenceBit(m.Index, hasIndex) |
		presenceBit(m.Commit, hasCommit) | presenceBit(m.Vote, hasVote) | presenceBit(m.Reject, hasReject) |
		presenceBit(m.RejectHint, hasRejectHint) | presenceBit(m.Snapshot, hasSnapshot)
	if m.Context != nil {
		f |= hasContext
	}
	return f
}

func presenceBit[T any](p *T, bit uint16) uint16 {
	if p == nil {
		return 0
	}
	return bit
}

func appendEntry(dst []byte, e *pb.Entry) []byte {
	f := presenceBit(e.Term, entryTerm) | presenceBit(e.Index, entryIndex) | presenceBit(e.Type, entryType)
	if e.Data != nil {
		f |= entryData
	}
	dst = append(dst, byte(f), byte(e.GetType()), 0, 0)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(e.Data)))
	dst = binary.LittleEndian.AppendUint64(dst, e.GetTerm())
	return binary.LittleEndian.AppendUint64(dst, e.GetIndex())
}

// peerMessageRoom returns the maximum header space that builder.peerMessage needs.
func peerMessageRoom(group string) int { return frameHead + len(group) + peerMessageHead + maxInline }

// peerMessage appends a peer message.
func (b *builder) peerMessage(group string, kind uint8, body []byte) {
	start := b.begin(kindPeerMessage, group, peerMessageHead+len(body))
	b.head = append(b.head, kind)
	b.data(body)
	b.end(start)
}
