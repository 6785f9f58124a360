package message

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"github.com/contrailmq/contrail/broker/base/checksum"
)

// Magic numbers of the stored form.
const (
	MagicV1 = 0xDAA320A7 // topic length in one byte
	MagicV2 = 0xDAA320AB // topic length in two bytes, for topics over 127 bytes
)

// sysFlag bits (org.apache.rocketmq.common.sysflag.MessageSysFlag).
const (
	FlagCompressed      = 0x1
	FlagMultiTags       = 0x2
	FlagTxPrepared      = 0x4
	FlagTxCommit        = 0x8
	FlagTxRollback      = 0xC
	FlagTxMask          = 0xC
	FlagBornHostV6      = 0x10
	FlagStoreHostV6     = 0x20
	FlagNeedUnwrap      = 0x40
	FlagInnerBatch      = 0x80
	FlagCompressionMask = 0x700
	knownFlags          = 0x7FF
)

// Byte offsets of the fixed fields, and the minimum size of a message.
const (
	offMagic       = 4
	offBodyCRC     = 8
	offQueueID     = 12
	offFlag        = 16
	offQueueOffset = 20
	offPosition    = 28
	offSysFlag     = 36
	offBornTime    = 40
	offBornHost    = 48
	minSize        = 48 + 8 + 8 + 8 + 4 + 8 + 4 + 1 + 2
)

// ErrTruncated indicates that the input ends in the middle of a message.
var ErrTruncated = errors.New("message: truncated")

// View is an encoded stored message. Its methods read fields in place, without copying.
type View []byte

// Parse returns the message at the start of b, after validating all its lengths. The result aliases b.
func Parse(b []byte) (View, error) {
	if len(b) < minSize {
		return nil, ErrTruncated
	}
	total := int(int32(binary.BigEndian.Uint32(b)))
	if total < minSize || total > len(b) {
		return nil, fmt.Errorf("message: invalid total size %d with %d bytes available: %w", total, len(b), ErrTruncated)
	}
	v := View(b[:total:total])
	if m := v.Magic(); m != MagicV1 && m != MagicV2 {
		return nil, fmt.Errorf("message: invalid magic number %#x", m)
	}
	at := v.bodyAt()
	if at+4 > total {
		return nil, ErrTruncated
	}
	n := int(int32(binary.BigEndian.Uint32(v[at:])))
	if n < 0 || n > total-at-4 {
		return nil, fmt.Errorf("message: invalid body length %d: %w", n, ErrTruncated)
	}
	at += 4 + n
	width := v.topicWidth()
	if at+width > total {
		return nil, ErrTruncated
	}
	at += width + v.topicLen(at)
	if at+2 > total || at+2+int(binary.BigEndian.Uint16(v[at:])) != total {
		return nil, fmt.Errorf("message: the properties length does not match the total size: %w", ErrTruncated)
	}
	return v, nil
}

// First splits the first message off a sequence of messages that have already been validated.
func First(run []byte) (v View, rest []byte) {
	total := binary.BigEndian.Uint32(run)
	return View(run[:total:total]), run[total:]
}

func hostSize(v6 bool) int {
	if v6 {
		return 20
	}
	return 8
}

func (v View) storeTimeAt() int { return offBornHost + hostSize(v.SysFlag()&FlagBornHostV6 != 0) }
func (v View) storeHostAt() int { return v.storeTimeAt() + 8 }
func (v View) afterHosts() int {
	return v.storeHostAt() + hostSize(v.SysFlag()&FlagStoreHostV6 != 0)
}
func (v View) bodyAt() int { return v.afterHosts() + 12 }
func (v View) topicWidth() int {
	if v.Magic() == MagicV2 {
		return 2
	}
	return 1
}
func (v View) topicLen(at int) int {
	if v.Magic() == MagicV2 {
		return int(binary.BigEndian.Uint16(v[at:]))
	}
	return int(v[at])
}
func (v View) topicAt() int { at := v.bodyAt(); return at + 4 + v.BodySize() }

// Magic returns MagicV1 or MagicV2.
func (v View) Magic() uint32 { return binary.BigEndian.Uint32(v[offMagic:]) }

// BodyCRC returns the stored CRC-32 (IEEE) of the body, which has its top bit cleared.
func (v View) BodyCRC() uint32 { return binary.BigEndian.Uint32(v[offBodyCRC:]) }

// EnvelopeSum computes the CRC-32C of everything except the body. Together with BodyCRC, it covers
// the whole message.
func (v View) EnvelopeSum() uint32 {
	body := v.bodyAt() + 4
	return checksum.Castagnoli(checksum.Castagnoli(0, v[:body]), v[body+v.BodySize():])
}

// BodyIntact reports whether the body matches its stored checksum.
func (v View) BodyIntact() bool {
	_, intact := v.CheckBody()
	return intact
}

// CheckBody is like BodyIntact, but also returns the full 32-bit CRC of the body.
func (v View) CheckBody() (sum uint32, intact bool) {
	sum = checksum.IEEE(v.Body())
	return sum, sum&0x7fffffff == v.BodyCRC()
}

// QueueID returns the ID of the message's queue within its topic.
func (v View) QueueID() int32 { return int32(binary.BigEndian.Uint32(v[offQueueID:])) }

// Flag returns the application-defined flag.
func (v View) Flag() int32 { return int32(binary.BigEndian.Uint32(v[offFlag:])) }

// QueueOffset returns the message's offset in its queue.
func (v View) QueueOffset() int64 { return int64(binary.BigEndian.Uint64(v[offQueueOffset:])) }

// Position returns the message's logical position in the log, which RocketMQ calls the physical offset.
func (v View) Position() int64 { return int64(binary.BigEndian.Uint64(v[offPosition:])) }

// SysFlag returns the system flags, such as FlagCompressed.
func (v View) SysFlag() int32 { return int32(binary.BigEndian.Uint32(v[offSysFlag:])) }

// BornTime returns the creation time by the producer's clock, in Unix milliseconds.
func (v View) BornTime() int64 { return int64(binary.BigEndian.Uint64(v[offBornTime:])) }

// StoreTime returns the time at which the leader appended the message, in Unix milliseconds.
func (v View) StoreTime() int64 { return int64(binary.BigEndian.Uint64(v[v.storeTimeAt():])) }

// BornHost returns the producer's address as seen by the broker.
func (v View) BornHost() netip.AddrPort {
	return readHost(v[offBornHost:], v.SysFlag()&FlagBornHostV6 != 0)
}

// StoreHost returns the broker's advertised address.
func (v View) StoreHost() netip.AddrPort {
	return readHost(v[v.storeHostAt():], v.SysFlag()&FlagStoreHostV6 != 0)
}

// ReconsumeTimes returns the message's retry count.
func (v View) ReconsumeTimes() int32 { return int32(binary.BigEndian.Uint32(v[v.afterHosts():])) }

// PreparedOffset returns the queue offset of the half message that this message was copied from, or 0 if there is
// none.
func (v View) PreparedOffset() int64 { return int64(binary.BigEndian.Uint64(v[v.afterHosts()+4:])) }

// BodySize returns the size of the stored body, which may be compressed.
func (v View) BodySize() int { return int(binary.BigEndian.Uint32(v[v.bodyAt():])) }

// Body returns the stored body.
func (v View) Body() []byte { at := v.bodyAt() + 4; return v[at : at+v.BodySize()] }

// Topic returns the topic name.
func (v View) Topic() []byte {
	at := v.topicAt()
	n := v.topicLen(at)
	at += v.topicWidth()
	return v[at : at+n]
}

// Properties returns the encoded properties.
func (v View) Properties() []byte {
	at := v.topicAt()
	at += v.topicWidth() + v.topicLen(at)
	return v[at+2:]
}

func readHost(b []byte, v6 bool) netip.AddrPort {
	if v6 {
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[:16])), uint16(binary.BigEndian.Uint32(b[16:])))
	}
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[:4])), uint16(binary.BigEndian.Uint32(b[4:])))
}

func putHost(b []byte, h netip.AddrPort) int {
	if a := h.Addr().Unmap(); a.Is4() {
		a4 := a.As4()
		copy(b, a4[:])
		binary.BigEndian.PutUint32(b[4:], uint32(h.Port()))
		return 8
	}
	a16 := h.Addr().As16()
	copy(b, a16[:])
	binary.BigEndian.PutUint32(b[16:], uint32(h.Port()))
	return 20
}

// AppendWithoutBody appends a copy of v that has an empty body. The copy keeps the checksum of the original body.
func AppendWithoutBody(dst []byte, v View) []byte {
	start := len(dst)
	dst = append(dst, v[:v.bodyAt()]...)
	dst = append(dst, 0, 0, 0, 0)
	dst = append(dst, v[v.topicAt():]...)
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start))
	return dst
}
