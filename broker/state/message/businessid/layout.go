package businessid

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// A Layout is the part of a Protobuf schema that a Scanner needs. It is stored in the log as JSON, and is immutable.
// Message types are referred to by their index in Types.
type Layout struct {
	Types []Type `json:"types"`
	// ByTag has the type of the bodies with each tag, and Default that of all others. Default is nil if those are not Protobuf.
	ByTag   map[string]int `json:"byTag,omitempty"`
	Default *int           `json:"default,omitempty"`
	// ByName has the types that a google.protobuf.Any can hold, by their full names.
	ByName map[string]int `json:"byName,omitempty"`
}

// A Type is a Protobuf message type.
type Type struct {
	Fields []Field `json:"f,omitempty"` // sorted by number
	// Inline is set if a message of this type only wraps a value, as a google.protobuf.StringValue does.
	// The names of its fields are not part of a path.
	Inline bool `json:"inline,omitempty"`
	// Omitted is set if the fields were left out to limit the size of the layout.
	Omitted bool `json:"omitted,omitempty"`
}

// A Field is a field of a Type.
type Field struct {
	Number   int32  `json:"n"`
	Name     string `json:"name,omitempty"`
	Kind     Kind   `json:"k,omitempty"`
	Repeated bool   `json:"list,omitempty"`
	Type     int    `json:"t,omitempty"` // for KindMessage, and the type of the entries for KindMap
}

// A Kind is a field's encoding. The names of the scalar kinds are those in a .proto file.
type Kind string

// Values of Kind, other than the scalar ones.
const (
	KindIgnored Kind = "" // the field cannot hold an ID
	KindMessage Kind = "message"
	KindMap     Kind = "map"
	KindAny     Kind = "any"
)

// Numbers of the fields in the entry of a map, and in a google.protobuf.Any.
const (
	keyNumber   = 1
	valueNumber = 2
)

// field returns nil if the type has no field with that number.
func (t *Type) field(number int32) *Field {
	i, ok := slices.BinarySearchFunc(t.Fields, number, func(f Field, n int32) int { return cmp.Compare(f.Number, n) })
	if !ok {
		return nil
	}
	return &t.Fields[i]
}

// Encode returns the stored form of l, which is nil for a nil layout.
func (l *Layout) Encode() []byte {
	if l == nil {
		return nil
	}
	b, _ := json.Marshal(l) // it cannot fail
	return b
}

// ParseLayout decodes the result of Encode.
func ParseLayout(b []byte) (*Layout, error) {
	if len(b) == 0 {
		return nil, nil
	}
	l := &Layout{}
	if err := json.Unmarshal(b, l); err != nil {
		return nil, fmt.Errorf("decode a Protobuf layout: %w", err)
	}
	valid := true
	refer := func(index int) { valid = valid && 0 <= index && index < len(l.Types) }
	for _, t := range l.Types {
		for _, f := range t.Fields {
			refer(f.Type)
		}
	}
	for _, index := range l.ByTag {
		refer(index)
	}
	for _, index := range l.ByName {
		refer(index)
	}
	if l.Default != nil {
		refer(*l.Default)
	}
	if !valid {
		return nil, errors.New("a Protobuf layout refers to a type that it does not have")
	}
	return l, nil
}

// WithLayout returns a rule that selects the same fields, also in Protobuf bodies. l may be nil.
func (r *Rule) WithLayout(l *Layout) *Rule {
	if r.layout == l || r.IsOff() {
		return r
	}
	with := *r
	with.layout = l
	return &with
}
