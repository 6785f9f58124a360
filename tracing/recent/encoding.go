package recent

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"
)

// Known lists the segments that a node has received, with their values of Skipped by ID.
type Known map[uint64]int

// Known returns the segments of a snapshot, which may be nil.
func (r *Rows) Known() Known {
	if r == nil {
		return nil
	}
	known := Known{}
	for _, s := range r.Segments {
		if s.ID != 0 {
			known[s.ID] = s.Skipped
		}
	}
	return known
}

// Encode returns the snapshot in the form in which nodes exchange it. Of the segments that the receiver knows, it has only the IDs.
func (r *Rows) Encode(known Known) ([]byte, error) {
	sent := *r
	sent.Segments = slices.Clone(r.Segments)
	for i, s := range sent.Segments {
		if skipped, ok := known[s.ID]; ok && skipped <= s.Skipped {
			sent.Segments[i] = &Segment{ID: s.ID}
		}
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(&sent)
	return b.Bytes(), err
}

// A Schema has the columns of each table, as vectors without values.
type Schema map[string]map[string]*Vector

// Decode parses the result of Encode. It fails unless every segment has the columns that the schema lists, which may happen if the
// sender runs another version. It drops any other columns. earlier is the snapshot whose segments the sender was told of, or nil.
func Decode(data []byte, schema Schema, earlier *Rows) (*Rows, error) {
	r := &Rows{}
	if err := gob.NewDecoder(bytes.NewReader(data)).Decode(r); err != nil {
		return nil, fmt.Errorf("recent rows: %w", err)
	}
	received := map[uint64]*Segment{}
	if earlier != nil {
		for _, s := range earlier.Segments {
			received[s.ID] = s
		}
	}
	for i, s := range r.Segments {
		if s != nil && s.Table == "" && s.ID != 0 && received[s.ID] != nil {
			r.Segments[i] = received[s.ID] // any additional rows are older than r.From
			continue
		}
		if s == nil || schema[s.Table] == nil {
			return nil, errors.New("recent rows: a segment belongs to an unknown table")
		}
		known := map[string]*Vector{}
		for name, like := range schema[s.Table] {
			if known[name] = s.Columns[name]; !known[name].has(s.Rows, like) {
				return nil, fmt.Errorf("recent rows: column %s of table %s is missing or malformed", name, s.Table)
			}
		}
		s.Columns = known
	}
	return r, nil
}

// has reports whether v has n valid values of the same type as another vector.
func (v *Vector) has(n int, like *Vector) bool {
	if v == nil || v.Kind != like.Kind {
		return false
	}
	switch v.Kind {
	case Unsigned, Signed, FixedText:
		return v.Width == like.Width && v.fills(n)
	case Dictionary:
		if !slices.Contains([]int{1, 2, 4}, v.Width) || !v.fills(n) {
			return false
		}
		for row := range n {
			if v.Number(row) >= int64(len(v.Words)) {
				return false
			}
		}
		return true
	}
	if len(v.Ends) != n || !slices.IsSorted(v.Ends) {
		return false
	}
	items := 0
	if n > 0 {
		items = int(v.Ends[n-1])
	}
	switch v.Kind {
	case Texts:
		return len(v.Data) == items
	case Array:
		return v.Values == nil && v.Items.has(items, like.Items)
	}
	return v.Items.has(items, like.Items) && v.Values.has(items, like.Values)
}

func (v *Vector) fills(n int) bool { return len(v.Data)%v.Width == 0 && len(v.Data)/v.Width == n }
