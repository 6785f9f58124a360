package recent

import (
	"encoding/binary"
	"math"
	"slices"
)

// concat returns a segment with the rows of two others of the same table.
func concat(a, b *Segment) *Segment {
	columns := make(map[string]*Vector, len(a.Columns))
	for name, v := range a.Columns {
		columns[name] = v.followedBy(b.Columns[name])
	}
	return NewSegment(a.Table, a.Rows+b.Rows, columns, a.at)
}

// followedBy returns the values of v and then those of another vector of the same column.
func (v *Vector) followedBy(next *Vector) *Vector {
	if v.Kind == Dictionary {
		return mergeDictionaries(v, next)
	}
	both := &Vector{Kind: v.Kind, Width: v.Width, Data: slices.Concat(v.Data, next.Data), Ends: slices.Concat(v.Ends, next.Ends)}
	if n := len(v.Ends); n > 0 {
		for i := n; i < len(both.Ends); i++ {
			both.Ends[i] += v.Ends[n-1]
		}
	}
	if v.Items != nil {
		both.Items = v.Items.followedBy(next.Items)
	}
	if v.Values != nil {
		both.Values = v.Values.followedBy(next.Values)
	}
	return both
}

// mergeDictionaries is followedBy for Dictionary vectors.
func mergeDictionaries(parts ...*Vector) *Vector {
	both := &Vector{Kind: Dictionary}
	indexOf, rows := map[string]uint32{}, 0
	renumbered := make([][]uint32, len(parts))
	for i, part := range parts {
		for _, word := range part.Words {
			if _, known := indexOf[word]; !known {
				indexOf[word] = uint32(len(both.Words))
				both.Words = append(both.Words, word)
			}
			renumbered[i] = append(renumbered[i], indexOf[word])
		}
		rows += len(part.Data) / part.Width
	}
	switch highest := len(both.Words) - 1; {
	case highest <= math.MaxUint8:
		both.Width = 1
	case highest <= math.MaxUint16:
		both.Width = 2
	default:
		both.Width = 4
	}
	both.Data = make([]byte, 0, rows*both.Width)
	var encoded [4]byte
	for i, part := range parts {
		for row := range len(part.Data) / part.Width {
			binary.LittleEndian.PutUint32(encoded[:], renumbered[i][part.Number(row)])
			both.Data = append(both.Data, encoded[:both.Width]...)
		}
	}
	return both
}
