package transport

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// FORMAT of a frame. Integers are little-endian, and each field is followed by its size in bytes.
//
//	length of group and payload 4 | kind 1 | length of group 1 | zero 2 | CRC-32C of the other fields 4 | group | payload
//
// Payloads:
//
//	message  presence bits 2 | type 1 | reject 1 | to, from, term, logTerm, index, commit, vote, rejectHint 8 each |
//	         length of context 4 | length of snapshot 4 | entry count 4 | context | snapshot (protobuf) | entries
//	entry    presence bits 1 | type 1 | zero 2 | length of data 4 | term 8 | index 8 | data
//	peer     kind 1 | body
//	ping     the dialer's clock 8
//	pong     the ping's clock 8, or 0 for an unsolicited keep-alive
const (
	kindMessage     = 1
	kindPeerMessage = 2
	kindPing        = 3
	kindPong        = 4

	frameHead       = 12
	messageHead     = 80
	entryHead       = 24
	peerMessageHead = 1
	pingBody        = 8
)

// FrameMax is the maximum size of a frame, in bytes.
const FrameMax = 64 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frameHeader is the decoded fixed-size header of a frame.
type frameHeader struct {
	length int // bytes after the header
	kind   uint8
	group  int // length of the group name
	crc    uint32
}

// parseHeader reads the first frameHead bytes of a frame.
func parseHeader(b []byte) (frameHeader, error) {
	h := frameHeader{kind: b[4], group: int(b[5]), crc: binary.LittleEndian.Uint32(b[8:])}
	length := binary.LittleEndian.Uint32(b)
	if length > FrameMax-frameHead {
		return h, fmt.Errorf("frame of %d bytes exceeds the limit of %d", uint64(length)+frameHead, FrameMax)
	}
	h.length = int(length)
	if h.group > h.length {
		return h, fmt.Errorf("frame of %d bytes is too short for a group name of %d bytes", h.length, h.group)
	}
	if h.kind < kindMessage || h.kind > kindPong {
		return h, fmt.Errorf("unknown frame kind %d; the highest known kind is %d", h.kind, kindPong)
	}
	if z := binary.LittleEndian.Uint16(b[6:]); z != 0 {
		return h, fmt.Errorf("frame has %#x in a reserved field, expected 0", z)
	}
	return h, nil
}

// verify checks the frame's checksum.
func (h frameHeader) verify(head, rest []byte) error {
	crc := crc32.Update(crc32.Checksum(head[:8], castagnoli), castagnoli, rest)
	if crc != h.crc {
		return fmt.Errorf("checksum mismatch in frame of %d bytes: computed %#08x, header has %#08x", frameHead+len(rest), crc,
			h.crc)
	}
	return nil
}

// appendHeader appends a frame header, with a zero checksum, and the group name.
func appendHeader(dst []byte, kind uint8, group string, payload int) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(group)+payload))
	dst = append(dst, kind, uint8(len(group)), 0, 0, 0, 0, 0, 0)
	return append(dst, group...)
}

// appendPing appends a complete ping or pong frame.
func appendPing(dst []byte, kind uint8, clock uint64) []byte {
	start := len(dst)
	dst = binary.LittleEndian.AppendUint64(appendHeader(dst, kind, "", pingBody), clock)
	crc := crc32.Checksum(dst[start:start+8], castagnoli)
	crc = crc32.Update(crc, castagnoli, dst[start+frameHead:])
	binary.LittleEndian.PutUint32(dst[start+8:], crc)
	return dst
}

// parsePing parses a complete ping or pong frame and returns its clock value.
func parsePing(b []byte, kind uint8) (uint64, error) {
	h, err := parseHeader(b[:frameHead])
	if err != nil {
		return 0, err
	}
	if h.kind != kind || h.group != 0 || h.length != pingBody {
		return 0, fmt.Errorf("got frame of kind %d with %d bytes, expected kind %d with %d bytes", h.kind,
			h.length, kind, pingBody)
	}
	return binary.LittleEndian.Uint64(b[frameHead:]), h.verify(b[:frameHead], b[frameHead:])
}
