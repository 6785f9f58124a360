package clickhouse

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ClickHouse/ch-go/proto"

	"github.com/contrailmq/contrail/tracing/recent"
)

// takeBlock returns a copy of the current block, whose columns get the given names, and skips its remaining rows.
func (r *nativeRows) takeBlock(names []string) (columns map[string]*recent.Vector, rows int, err error) {
	if len(names) != len(r.columns) {
		return nil, 0, fmt.Errorf("got %d columns, want %d", len(r.columns), len(names))
	}
	columns = make(map[string]*recent.Vector, len(names))
	for i, name := range names {
		c := &r.columns[i]
		if columns[name] = vectorOf(c.ColResult, c.dictionary); columns[name] == nil {
			return nil, 0, fmt.Errorf("cannot keep column %s of type %s in memory", name, c.Type())
		}
	}
	r.row = r.rows - 1
	return columns, r.rows, nil
}

// vectorOf copies a column. It returns nil for a type that it does not know.
func vectorOf(column any, dictionary []string) *recent.Vector {
	switch c := column.(type) {
	case *proto.ColInt64:
		return numberVector(recent.Signed, 8, *c)
	case *proto.ColInt32:
		return numberVector(recent.Signed, 4, *c)
	case *proto.ColUInt32:
		return numberVector(recent.Unsigned, 4, *c)
	case *proto.ColStr:
		v := &recent.Vector{Kind: recent.Texts, Data: make([]byte, 0, len(c.Buf)), Ends: make([]uint32, 0, c.Rows())}
		for row := range c.Rows() {
			v.AppendText(c.RowBytes(row))
		}
		return v
	case *proto.ColLowCardinalityRaw:
		return dictionaryVector(c, dictionary)
	case *proto.ColArr[string]:
		return &recent.Vector{Kind: recent.Array, Ends: endsOf(c.Offsets), Items: vectorOf(c.Data, nil)}
	case *proto.ColArr[int64]:
		return &recent.Vector{Kind: recent.Array, Ends: endsOf(c.Offsets), Items: vectorOf(c.Data, nil)}
	case *proto.ColMap[string, string]:
		return &recent.Vector{Kind: recent.Map, Ends: endsOf(c.Offsets), Items: vectorOf(c.Keys, nil), Values: vectorOf(c.Values, nil)}
	}
	return nil
}

func dictionaryVector(c *proto.ColLowCardinalityRaw, words []string) (v *recent.Vector) {
	switch c.Key {
	case proto.KeyUInt8:
		v = numberVector(recent.Dictionary, 1, c.Keys8)
	case proto.KeyUInt16:
		v = numberVector(recent.Dictionary, 2, c.Keys16)
	case proto.KeyUInt32:
		v = numberVector(recent.Dictionary, 4, c.Keys32)
	default:
		v = numberVector(recent.Dictionary, 4, c.Keys64)
	}
	v.Words = slices.Clone(words)
	return v
}

func numberVector[T uint8 | uint16 | uint32 | uint64 | int32 | int64](kind recent.Kind, width int, values []T) *recent.Vector {
	data := make([]byte, len(values)*width+8) // each value is written as eight bytes, and the next overwrites the surplus
	for i, n := range values {
		binary.LittleEndian.PutUint64(data[i*width:], uint64(n))
	}
	return &recent.Vector{Kind: kind, Width: width, Data: data[:len(values)*width]}
}

func endsOf(offsets []uint64) []uint32 {
	ends := make([]uint32, len(offsets))
	for i, end := range offsets {
		ends[i] = uint32(end)
	}
	return ends
}
