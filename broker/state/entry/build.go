package entry

import (
	"encoding/binary"
)

// Builder builds one payload. Add the commands, call Start, and then append the messages. The zero
// value is ready to use. A Builder is not safe for concurrent use.
type Builder struct {
	commands []byte
	count    int
}

// Reset empties the builder for reuse.
func (b *Builder) Reset() { b.commands, b.count = b.commands[:0], 0 }

// Commands returns the number of commands added so far.
func (b *Builder) Commands() int { return b.count }

// CommandBytes returns the encoded size of the commands added so far.
func (b *Builder) CommandBytes() int { return len(b.commands) }

// Command adds one command.
func (b *Builder) Command(k Kind, body []byte) {
	var h [8]byte
	binary.LittleEndian.PutUint16(h[:], uint16(k))
	binary.LittleEndian.PutUint32(h[4:], uint32(len(body)))
	b.commands = append(append(b.commands, h[:]...), body...)
	b.count++
}

// Size returns the number of bytes before the first message in a payload with n messages.
func (b *Builder) Size(n int) int { return HeaderSize + len(b.commands) + n*OriginSize }

// Start appends the header, the commands and n zeroed origins to dst. The caller then fills in the
// origins with SetOrigin and appends n stored messages.
func (b *Builder) Start(dst []byte, nowMicros int64, n int) []byte {
	var h [HeaderSize]byte
	h[0] = Version
	le := binary.LittleEndian
	le.PutUint16(h[2:], uint16(b.count))
	le.PutUint32(h[4:], uint32(len(b.commands)))
	le.PutUint64(h[8:], uint64(nowMicros))
	le.PutUint32(h[16:], uint32(n))
	le.PutUint32(h[20:], uint32(n*OriginSize))
	dst = append(append(dst, h[:]...), b.commands...)
	for range n {
		dst = append(dst, 0, 0, 0, 0, 0, 0, 0, 0)
	}
	return dst
}

// SetOrigin sets the origin of message i. payload must begin with the header that Start wrote.
func (b *Builder) SetOrigin(payload []byte, i int, o Origin) {
	at := HeaderSize + len(b.commands) + i*OriginSize
	binary.LittleEndian.PutUint32(payload[at:], o.ProducerRef)
	binary.LittleEndian.PutUint32(payload[at+4:], o.WaitedMicros)
}
