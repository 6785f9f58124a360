package portable

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Portable segment format, version 1, little endian, with sizes in bytes. A header is followed by the
// entries, laid out as in seglog's format.go with their data padded to 8 bytes. There are no local records.
//
// Header:
//
//	magic 8 | first index 8 | last index 8 | first position 8 | end position 8 |
//	term of the preceding entry 8 | zero 12 | CRC-32C of the first 60 bytes 4
//
// Record header:
//
//	header CRC 4 | chain 4 | data length 4 | data CRC 4 | term 8 | index 8 |
//	position 8 | zero 4 | kind 1 | type 1 | zero 2
//
// The header CRC covers bytes 4 to 48 and is seeded with the segment header's CRC. The chain is the
// previous record's header CRC or, for the first record, the segment header's CRC.
const (
	HeaderSize = 64
	magic      = 0x3147455350544e43 // "CNTPSEG1"
	kindEntry  = 1
)

// ErrDamaged indicates that a portable segment is corrupt.
var ErrDamaged = errors.New("portable segment is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Segment describes a consecutive range of log entries.
type Segment struct {
	First      uint64 `json:"first"` // index of the first entry
	Last       uint64 `json:"last"`
	Pos        int64  `json:"position"` // position of the first entry
	End        int64  `json:"end"`      // position just past the last entry
	TermBefore uint64 `json:"termBefore,omitempty"`
}

// Name returns the segment's file name. Names sort in index order.
func (s Segment) Name() string { return fmt.Sprintf("%016d-%016d.seg", s.First, s.Last) }

// Size returns the encoded size of the segment, in bytes.
func (s Segment) Size() int64 { return HeaderSize + s.End - s.Pos }

// Offset returns the offset of log position pos within the encoded segment.
func (s Segment) Offset(pos int64) int64 { return HeaderSize + pos - s.Pos }

// StartPoint returns the starting point for a new log whose first segment has number seq and whose first
// entry is s.First.
func (s Segment) StartPoint(seq uint64) seglog.StartPoint {
	return seglog.StartPoint{Seq: seq, Index: s.First, Pos: s.Pos, TermBefore: s.TermBefore}
}

func (s Segment) header() []byte {
	le, b := binary.LittleEndian, make([]byte, HeaderSize)
	le.PutUint64(b, magic)
	le.PutUint64(b[8:], s.First)
	le.PutUint64(b[16:], s.Last)
	le.PutUint64(b[24:], uint64(s.Pos))
	le.PutUint64(b[32:], uint64(s.End))
	le.PutUint64(b[40:], s.TermBefore)
	le.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
	return b
}

// Parse decodes a segment header from the first HeaderSize bytes of b.
func Parse(b []byte) (Segment, error) {
	le := binary.LittleEndian
	if len(b) < HeaderSize || le.Uint64(b) != magic {
		return Segment{}, fmt.Errorf("%w: missing header", ErrDamaged)
	}
	if le.Uint32(b[60:]) != crc32.Checksum(b[:60], castagnoli) {
		return Segment{}, fmt.Errorf("%w: header checksum mismatch", ErrDamaged)
	}
	return Segment{First: le.Uint64(b[8:]), Last: le.Uint64(b[16:]), Pos: int64(le.Uint64(b[24:])),
		End: int64(le.Uint64(b[32:])), TermBefore: le.Uint64(b[40:])}, nil
}

// seed returns the segment header's checksum.
func (s Segment) seed() uint32 { return binary.LittleEndian.Uint32(s.header()[60:]) }

func headerSum(b []byte, seed uint32) uint32 {
	return crc32.Update(seed, castagnoli, b[4:seglog.RecordHeaderSize])
}

// encode writes the record header for r into b and returns its checksum.
func encode(b []byte, r seglog.Record, chain, seed uint32) uint32 {
	le := binary.LittleEndian
	clear(b[:seglog.RecordHeaderSize])
	le.PutUint32(b[4:], chain)
	le.PutUint32(b[8:], uint32(len(r.Data)))
	le.PutUint32(b[12:], crc32.Checksum(r.Data, castagnoli))
	le.PutUint64(b[16:], r.Term)
	le.PutUint64(b[24:], r.Index)
	le.PutUint64(b[32:], uint64(r.Pos))
	b[44], b[45] = kindEntry, r.Type
	sum := headerSum(b, seed)
	le.PutUint32(b, sum)
	return sum
}

// recordHeader is a decoded record header.
type recordHeader struct {
	seglog.Record
	sum, chain, length, dataSum uint32
}

func decode(b []byte, seed uint32) (recordHeader, error) {
	le := binary.LittleEndian
	h := recordHeader{sum: le.Uint32(b), chain: le.Uint32(b[4:]), length: le.Uint32(b[8:]), dataSum: le.Uint32(b[12:])}
	h.Term, h.Index, h.Pos, h.Type = le.Uint64(b[16:]), le.Uint64(b[24:]), int64(le.Uint64(b[32:])), b[45]
	if h.sum != headerSum(b, seed) || b[44] != kindEntry || h.length > seglog.MaxDataBytes {
		return h, fmt.Errorf("%w: invalid record header", ErrDamaged)
	}
	return h, nil
}
