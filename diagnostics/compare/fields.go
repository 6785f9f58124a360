package compare

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Attributes of a message's body. A field is named by FieldPrefix followed by its path, such as customer.country or
// items[].sku. Its value is a JSON literal, so that 42 differs from "42", and "" from a missing field.
const (
	BodyFormat  = "bodyFormat" // JSON, Protobuf, text or binary
	FieldPrefix = "body:"
)

// Limits on body fields.
const (
	maxBodyBytes     = 256 << 10 // the fields of a larger body are unknown
	maxBodyValues    = 128       // read from one body
	maxFieldDepth    = 6
	maxFieldElements = 20 // read from one array
	maxFields        = 30 // those that differ most between the sides are compared
)

// The values of a field that is an object or an array, and is not empty.
const (
	someObject = "{…}"
	someArray  = "[…]"
)

// A Body holds the attributes of one message's body.
type Body struct {
	format string
	fields []Attribute
	whole  bool // whether fields lists everything, so that any other field is absent
}

// BodyOf returns the attributes of a body. text is the body as JSON, or nil if it has no such form.
func BodyOf(format string, text []byte) Body {
	b := Body{format: format}
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if len(text) <= maxBodyBytes && d.Decode(&value) == nil {
		b.whole = true
		b.addChildren("", value, 0)
	}
	return b
}

func (b *Body) add(path string, value any, depth int) {
	if len(b.fields) == maxBodyValues || depth > maxFieldDepth || len(path) > maxValueBytes {
		b.whole = false
		return
	}
	if a := (Attribute{FieldPrefix + path, literal(value)}); !slices.Contains(b.fields, a) {
		b.fields = append(b.fields, a)
	}
	b.addChildren(path, value, depth)
}

func (b *Body) addChildren(path string, value any, depth int) {
	switch v := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			b.add(memberPath(path, name), v[name], depth+1)
		}
	case []any:
		b.whole = b.whole && len(v) <= maxFieldElements
		for _, element := range v[:min(len(v), maxFieldElements)] {
			b.add(path+"[]", element, depth+1)
		}
	}
}

var identifier = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// memberPath returns the path of an object's member, in the syntax of search conditions.
func memberPath(path, name string) string {
	if !identifier.MatchString(name) || slices.Contains([]string{"in", "null", "true", "false"}, name) {
		return path + "[" + strconv.Quote(name) + "]"
	}
	return strings.TrimPrefix(path+"."+name, ".")
}

func literal(value any) string {
	switch v := value.(type) {
	case map[string]any:
		if len(v) == 0 {
			return "{}"
		}
		return someObject
	case []any:
		if len(v) == 0 {
			return "[]"
		}
		return someArray
	case string:
		return clip(strconv.Quote(v[:min(len(v), maxValueBytes)]))
	case json.Number:
		return clip(string(v))
	case bool:
		return strconv.FormatBool(v)
	}
	return "null"
}

// AddBodies adds the attributes of bodies to the chosen facts and the others. read[s][i] holds the body of sides[s][i],
// if that message was read.
func AddBodies(sides [2][]Fact, read [2]map[int]Body) {
	names := distinctFields(read)
	for s := range sides {
		for i, b := range read[s] {
			f := &sides[s][i]
			f.Attributes = append(f.Attributes, Attribute{BodyFormat, b.format})
			for _, name := range names {
				had := len(f.Attributes)
				for _, a := range b.fields {
					if a.Name == name {
						f.Attributes = append(f.Attributes, a)
					}
				}
				if len(f.Attributes) == had && b.whole {
					f.Attributes = append(f.Attributes, Attribute{name, ""})
				}
			}
		}
	}
}

// distinctFields returns up to maxFields names of the fields whose presence or values differ most between the sides.
// Choosing the most frequent ones instead would miss the one field that matters in a wide body.
func distinctFields(read [2]map[int]Body) []string {
	excess := map[Attribute]int{} // the difference in frequency, scaled to an integer; "" matches any value
	for s, weight := range []int{max(1, len(read[1])), -len(read[0])} {
		for _, b := range read[s] {
			for i, a := range b.fields {
				excess[a] += weight
				if !slices.ContainsFunc(b.fields[:i], func(o Attribute) bool { return o.Name == a.Name }) {
					excess[Attribute{Name: a.Name}] -= weight // more frequent absence counts
				}
			}
		}
	}
	best := map[string]int{}
	for a, n := range excess {
		best[a.Name] = max(best[a.Name], n)
	}
	names := slices.SortedFunc(maps.Keys(best), func(a, b string) int {
		return cmp.Or(cmp.Compare(best[b], best[a]), cmp.Compare(a, b))
	})
	return names[:min(len(names), maxFields)]
}

// Condition returns a condition for a search inside bodies that finds the messages with f's value, or "" if f is not
// about a single value of a body field.
func (f *Finding) Condition() string {
	path, ok := strings.CutPrefix(f.Attribute, FieldPrefix)
	if !ok || f.Value == "" || f.Value == someObject || f.Value == someArray || strings.HasSuffix(f.Value, "…") ||
		strings.Contains(path, "[]") {
		return ""
	}
	if path[0] != '[' {
		path = "." + path
	}
	value := f.Value
	if _, err := strconv.ParseInt(value, 10, 64); err != nil && strings.Trim(value, "-0123456789") == "" {
		if _, err := strconv.ParseUint(value, 10, 64); err != nil {
			return ""
		}
		value += "u" // CEL's other integers are signed
	}
	return "body" + path + " == " + value
}
