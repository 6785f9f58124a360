package clickhouse

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/tracing/recent"
)

var _ recent.Block = (*Block)(nil)

// Tables implements recent.Block.
func (b *Block) Tables() map[string]int {
	rows := map[string]int{}
	for _, t := range b.tables {
		rows[t.name] = t.rows
	}
	return rows
}

func (b *Block) table(name string) *table {
	return b.tables[slices.IndexFunc(b.tables[:], func(t *table) bool { return t.name == name })]
}

// Copy implements recent.Block.
func (b *Block) Copy(table string, first int) *recent.Segment {
	t := b.table(table)
	return recent.NewSegment(table, t.rows-first, t.vectors(first), timeColumnOf(table))
}

// Newest implements recent.Block.
func (b *Block) Newest(table string, end int) (micros int64) {
	t := b.table(table)
	times := t.fields[slices.IndexFunc(t.fields, func(f field) bool { return f.name == timeColumnOf(table) })].column.(*fixedColumn)
	for row := range end {
		micros = max(micros, int64(binary.LittleEndian.Uint64(times.b[8*row:])))
	}
	return micros
}

func timeColumnOf(table string) string {
	return string(heldTables[slices.IndexFunc(heldTables, func(t *heldTable) bool { return t.name == table })].at)
}

// RecentSchema returns the columns of the segments that a Block makes.
var RecentSchema = sync.OnceValue(func() recent.Schema {
	schema := recent.Schema{}
	for _, t := range NewBlock().tables {
		schema[t.name] = t.vectors(0)
	}
	return schema
})

func (t *table) vectors(first int) map[string]*recent.Vector {
	vectors := make(map[string]*recent.Vector, len(t.fields))
	for _, f := range t.fields {
		vectors[f.name] = f.vector(first, t.rows)
	}
	return vectors
}

// widths has the size in bytes of each type that a fixedColumn may have.
var widths = map[string]int{"UInt8": 1, "UInt16": 2, "Int32": 4, "UInt32": 4, "Int64": 8, "UInt64": 8, timeType: 8,
	"FixedString(8)": 8, "FixedString(16)": 16}

func (c *fixedColumn) vector(first, _ int) *recent.Vector {
	v := &recent.Vector{Kind: recent.Signed, Width: widths[c.typ]}
	switch {
	case strings.HasPrefix(c.typ, "UInt"):
		v.Kind = recent.Unsigned
	case strings.HasPrefix(c.typ, "FixedString"):
		v.Kind = recent.FixedText
	}
	v.Data = slices.Clone(c.b[first*v.Width:])
	return v
}

// nextText splits off the first of the texts that appendText has encoded.
func nextText(b []byte) (text, rest []byte) {
	length, n := binary.Uvarint(b)
	return b[n : n+int(length)], b[n+int(length):]
}

func (c *stringColumn) vector(first, rows int) *recent.Vector {
	rest := c.b
	for range first {
		_, rest = nextText(rest)
	}
	// Each text has a prefix of at least one byte.
	v := &recent.Vector{Kind: recent.Texts, Data: make([]byte, 0, len(rest)-(rows-first)), Ends: make([]uint32, 0, rows-first)}
	for len(rest) > 0 {
		var text []byte
		text, rest = nextText(rest)
		v.AppendText(text)
	}
	return v
}

func (c *dictColumn) vector(first, _ int) *recent.Vector {
	v := &recent.Vector{Kind: recent.Dictionary, Width: 1 << c.width, Data: slices.Clone(c.keys[first<<c.width:]), Words: make([]string, len(c.at))}
	for _, e := range c.at {
		v.Words[e.key] = e.text
	}
	return v
}

func (c *arrayColumn) vector(first, _ int) *recent.Vector {
	ends, skipped := endsFrom(c.ends, first)
	return &recent.Vector{Kind: recent.Array, Ends: ends, Items: c.of.vector(skipped, int(c.n))}
}

func (c *mapColumn) vector(first, _ int) *recent.Vector {
	ends, skipped := endsFrom(c.ends, first)
	return &recent.Vector{Kind: recent.Map, Ends: ends, Items: c.keys.vector(skipped, int(c.n)), Values: c.values.vector(skipped, int(c.n))}
}

// endsFrom decodes the ends of the lists from one row on. It counts from that row's first item, and returns the number of earlier items.
func endsFrom(encoded []byte, first int) (ends []uint32, skipped int) {
	end := func(row int) int { return int(binary.LittleEndian.Uint64(encoded[8*row:])) }
	if first > 0 {
		skipped = end(first - 1)
	}
	ends = make([]uint32, len(encoded)/8-first)
	for i := range ends {
		ends[i] = uint32(end(first+i) - skipped)
	}
	return ends, skipped
}
