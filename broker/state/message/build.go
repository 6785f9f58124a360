package message

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strings"

	"github.com/contrailmq/contrail/broker/base/checksum"
)

// Draft is a message that has no queue offset, log position or store time yet. Append copies its
// slices and does not retain them.
type Draft struct {
	Topic          []byte
	Body           []byte
	Properties     []byte
	More           []byte // additional properties, appended after Properties
	QueueID        int32
	Flag           int32
	SysFlag        int32
	BornTime       int64
	BornHost       netip.AddrPort
	StoreHost      netip.AddrPort
	ReconsumeTimes int32
	PreparedOffset int64
}

// DraftOf returns a draft for storing another copy of v. Its slices alias v.
func DraftOf(v View) Draft {
	return Draft{
		Topic: v.Topic(), Body: v.Body(), Properties: v.Properties(), QueueID: v.QueueID(), Flag: v.Flag(),
		SysFlag: v.SysFlag(), BornTime: v.BornTime(),
		BornHost: v.BornHost(), StoreHost: v.StoreHost(), ReconsumeTimes: v.ReconsumeTimes(),
		PreparedOffset: v.PreparedOffset(),
	}
}

// Append appends the stored form of d to buf. The queue offset, position and store time are zero
// until Place sets them. The caller must ensure that Topic is at most 255 bytes, and that
// Properties and More total at most MaxStoredProperties-1.
func Append(buf []byte, d *Draft) []byte {
	magic, width := uint32(MagicV1), 1
	if len(d.Topic) > 127 {
		magic, width = MagicV2, 2
	}
	born6, store6 := !d.BornHost.Addr().Unmap().Is4(), !d.StoreHost.Addr().Unmap().Is4()
	sys := d.SysFlag & knownFlags &^ (FlagBornHostV6 | FlagStoreHostV6)
	if born6 {
		sys |= FlagBornHostV6
	}
	if store6 {
		sys |= FlagStoreHostV6
	}
	gap := 0
	if n := len(d.Properties); n > 0 && len(d.More) > 0 && d.Properties[n-1] != ValueEnd {
		gap = 1
	}
	properties := len(d.Properties) + gap + len(d.More)
	size := 48 + hostSize(born6) + 8 + hostSize(store6) + 4 + 8 + 4 + len(d.Body) + width + len(d.Topic) + 2 +
		properties
	at := len(buf)
	buf = grow(buf, size)
	b := buf[at:]
	be := binary.BigEndian
	be.PutUint32(b, uint32(size))
	be.PutUint32(b[offMagic:], magic)
	be.PutUint32(b[offBodyCRC:], checksum.IEEE(d.Body)&0x7fffffff)
	be.PutUint32(b[offQueueID:], uint32(d.QueueID))
	be.PutUint32(b[offFlag:], uint32(d.Flag))
	be.PutUint64(b[offQueueOffset:], 0)
	be.PutUint64(b[offPosition:], 0)
	be.PutUint32(b[offSysFlag:], uint32(sys))
	be.PutUint64(b[offBornTime:], uint64(d.BornTime))
	n := offBornHost + putHost(b[offBornHost:], d.BornHost)
	be.PutUint64(b[n:], 0)
	n += 8
	n += putHost(b[n:], d.StoreHost)
	be.PutUint32(b[n:], uint32(d.ReconsumeTimes))
	be.PutUint64(b[n+4:], uint64(d.PreparedOffset))
	be.PutUint32(b[n+12:], uint32(len(d.Body)))
	n += 16
	n += copy(b[n:], d.Body)
	if width == 2 {
		be.PutUint16(b[n:], uint16(len(d.Topic)))
	} else {
		b[n] = byte(len(d.Topic))
	}
	n += width
	n += copy(b[n:], d.Topic)
	be.PutUint16(b[n:], uint16(properties))
	n += 2 + copy(b[n+2:], d.Properties)
	if gap > 0 {
		b[n] = ValueEnd
		n++
	}
	copy(b[n:], d.More)
	return buf
}

func grow(buf []byte, n int) []byte {
	if cap(buf)-len(buf) >= n {
		return buf[:len(buf)+n]
	}
	return append(buf, make([]byte, n)...)
}

// Place sets the queue ID, queue offset, log position and store time of a stored message.
func Place(v View, queueID int32, queueOffset, position, storeMillis int64) {
	be := binary.BigEndian
	be.PutUint32(v[offQueueID:], uint32(queueID))
	be.PutUint64(v[offQueueOffset:], uint64(queueOffset))
	be.PutUint64(v[offPosition:], uint64(position))
	be.PutUint64(v[v.storeTimeAt():], uint64(storeMillis))
}

// AppendOffsetID appends an offset message ID to dst: the store host, port and log position in
// upper-case hex.
func AppendOffsetID(dst []byte, store netip.AddrPort, position int64) []byte {
	var host [20]byte
	for b := host[:putHost(host[:], store)]; len(b) > 0; b = b[4:] {
		dst = appendHex(dst, binary.BigEndian.Uint32(b))
	}
	return appendHex(appendHex(dst, uint32(position>>32)), uint32(position))
}

// appendHex appends n as eight upper-case hex digits, computed in parallel in one 64-bit word.
func appendHex(dst []byte, n uint32) []byte {
	const each = 0x0101010101010101
	x := uint64(n)
	x = (x | x<<16) & 0x0000ffff0000ffff
	x = (x | x<<8) & 0x00ff00ff00ff00ff
	x = (x | x<<4) & (15 * each) // each byte now holds one nibble
	letters := (x + 6*each) >> 4 & each
	return binary.BigEndian.AppendUint64(dst, x+'0'*each+letters*('A'-'0'-10))
}

// ParseOffsetID returns the store host and log position in an offset message ID, which has 32 hex
// digits for IPv4 or 56 for IPv6.
func ParseOffsetID(id string) (netip.AddrPort, int64, error) {
	raw, err := hex.DecodeString(strings.ToLower(id))
	if err != nil || (len(raw) != 16 && len(raw) != 28) {
		return netip.AddrPort{}, 0, fmt.Errorf("invalid offset message ID %q: must be 32 or 56 hex digits", id)
	}
	n := len(raw) - 8
	return readHost(raw, n == 20), int64(binary.BigEndian.Uint64(raw[n:])), nil
}
