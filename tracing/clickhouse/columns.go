package clickhouse

import (
	"encoding/binary"
	"net"
	"strings"

	"github.com/contrailmq/contrail/tracing/recent"
)

// column is one column of a block in ClickHouse's Native format. Values are encoded as they are
// added, so writing the block needs no further copy.
type column interface {
	kind() string // returns the ClickHouse type
	parts(net.Buffers) net.Buffers
	size() int
	reset()
	// vector returns a copy of the values from one row up to the last. rows is their total number.
	vector(first, rows int) *recent.Vector
}

// fixedColumn is a column of fixed-width little-endian values.
type fixedColumn struct {
	typ string
	b   []byte
}

func (c *fixedColumn) kind() string                    { return c.typ }
func (c *fixedColumn) parts(p net.Buffers) net.Buffers { return append(p, c.b) }
func (c *fixedColumn) size() int                       { return len(c.b) }
func (c *fixedColumn) reset()                          { c.b = c.b[:0] }
func (c *fixedColumn) put8(v uint8)                    { c.b = append(c.b, v) }
func (c *fixedColumn) put16(v uint16)                  { c.b = binary.LittleEndian.AppendUint16(c.b, v) }
func (c *fixedColumn) put32(v uint32)                  { c.b = binary.LittleEndian.AppendUint32(c.b, v) }
func (c *fixedColumn) put64(v uint64)                  { c.b = binary.LittleEndian.AppendUint64(c.b, v) }
func (c *fixedColumn) int32(v int32)                   { c.put32(uint32(v)) }
func (c *fixedColumn) int64(v int64)                   { c.put64(uint64(v)) }

// hex appends n bytes given as 2n hex digits. Invalid input becomes zeros.
func (c *fixedColumn) hex(s string, n int) {
	at := len(c.b)
	if len(s) != 2*n {
		c.b = append(c.b, make([]byte, n)...) // does not allocate
		return
	}
	for i := 0; i < len(s); i += 2 {
		hi, lo := digit(s[i]), digit(s[i+1])
		if hi|lo > 15 {
			c.b = append(c.b[:at], make([]byte, n)...)
			return
		}
		c.b = append(c.b, hi<<4|lo)
	}
}

func digit(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10
	case c >= 'A' && c <= 'F':
		return c - 'A' + 10
	}
	return 0xFF
}

// stringColumn is a String column.
type stringColumn struct{ b []byte }

func (c *stringColumn) kind() string                    { return "String" }
func (c *stringColumn) parts(p net.Buffers) net.Buffers { return append(p, c.b) }
func (c *stringColumn) size() int                       { return len(c.b) }
func (c *stringColumn) reset()                          { c.b = c.b[:0] }
func (c *stringColumn) put(s string)                    { c.b = appendText(c.b, s) }

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// dictColumn is a LowCardinality(String) column: a dictionary and one key per row. Consecutive rows
// often have the same value, so the last value is checked before the map.
type dictColumn struct {
	head      [40]byte
	keys      []byte // one per row, as narrow as the dictionary's size allows
	width     uint8  // a key has 1 << width bytes
	dict      []byte
	at        map[string]dictEntry
	last      string
	lastKey   uint32
	wordBytes int
}

// dictEntry is a dictionary entry. Its text is a private copy that is safe to retain.
type dictEntry struct {
	text string
	key  uint32
}

// Header values of a LowCardinality column. The flags say that the block carries its own
// dictionary. The lowest byte of the flags holds dictColumn.width.
const (
	lowCardinalityVersion = 1
	hasAdditionalKeys     = 1 << 9
	needUpdateDictionary  = 1 << 10
)

func (c *dictColumn) kind() string { return "LowCardinality(String)" }
func (c *dictColumn) size() int    { return len(c.keys) + len(c.dict) + c.wordBytes }

func (c *dictColumn) reset() {
	clear(c.at)
	c.width = 0
	c.keys, c.dict, c.last, c.lastKey, c.wordBytes = c.keys[:0], c.dict[:0], "", 0, 0
}

func (c *dictColumn) put(s string) {
	if len(c.keys) == 0 || s != c.last {
		c.find(s)
	}
	end := len(c.keys) + 1<<c.width
	c.keys = binary.LittleEndian.AppendUint32(c.keys, c.lastKey)[:end]
}

// widen doubles the width of the keys in place, from the last one to the first.
func (c *dictColumn) widen() {
	size, n := 1<<c.width, len(c.keys)
	c.keys = append(c.keys, c.keys...)
	for at := n - size; at >= 0; at -= size {
		wide := c.keys[2*at : 2*(at+size)]
		copy(wide, c.keys[at:at+size])
		clear(wide[size:])
	}
	c.width++
}

// find sets last and lastKey for s, adding s to the dictionary if necessary.
func (c *dictColumn) find(s string) {
	if w, ok := c.at[s]; ok {
		c.last, c.lastKey = w.text, w.key
		return
	}
	if c.at == nil {
		c.at = map[string]dictEntry{}
	}
	s = strings.Clone(s)
	c.last, c.lastKey = s, uint32(len(c.at))
	c.at[s] = dictEntry{s, c.lastKey}
	c.dict = appendText(c.dict, s)
	c.wordBytes += len(s) + 64 // approximate map overhead
	// One key stays free: the server adds the empty string to each dictionary.
	if uint64(len(c.at)) == 1<<(uint(8)<<c.width) {
		c.widen()
	}
}

func (c *dictColumn) parts(p net.Buffers) net.Buffers {
	le := binary.LittleEndian
	h := le.AppendUint64(c.head[:0], lowCardinalityVersion)
	h = le.AppendUint64(h, uint64(c.width)|hasAdditionalKeys|needUpdateDictionary)
	h = le.AppendUint64(h, uint64(len(c.at)))
	rows := le.AppendUint64(h, uint64(len(c.keys)>>c.width))[len(h):]
	return append(p, h, c.dict, rows, c.keys)
}

// arrayColumn is an Array column. To add a row, add its elements to the inner column and then call end.
type arrayColumn struct {
	of   column
	ends []byte
	n    uint64
}

func (c *arrayColumn) kind() string                    { return "Array(" + c.of.kind() + ")" }
func (c *arrayColumn) parts(p net.Buffers) net.Buffers { return c.of.parts(append(p, c.ends)) }
func (c *arrayColumn) size() int                       { return len(c.ends) + c.of.size() }
func (c *arrayColumn) reset()                          { c.ends, c.n = c.ends[:0], 0; c.of.reset() }

func (c *arrayColumn) end(elements int) {
	c.n += uint64(elements)
	c.ends = binary.LittleEndian.AppendUint64(c.ends, c.n)
}

// mapColumn is a Map(String, String) column.
type mapColumn struct {
	ends         []byte
	n            uint64
	keys, values stringColumn
}

func (c *mapColumn) kind() string { return "Map(String, String)" }
func (c *mapColumn) size() int    { return len(c.ends) + c.keys.size() + c.values.size() }
func (c *mapColumn) reset()       { c.ends, c.n = c.ends[:0], 0; c.keys.reset(); c.values.reset() }

func (c *mapColumn) parts(p net.Buffers) net.Buffers {
	return append(p, c.ends, c.keys.b, c.values.b)
}

func (c *mapColumn) put(m map[string]string) {
	for k, v := range m {
		c.keys.put(k)
		c.values.put(v)
	}
	c.n += uint64(len(m))
	c.ends = binary.LittleEndian.AppendUint64(c.ends, c.n)
}
