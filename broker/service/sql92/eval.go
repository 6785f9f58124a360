package sql92

import (
	"bytes"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Outcome is the result of an evaluation.
type Outcome uint8

// Values of Outcome. Only Yes is a match.
const (
	No      Outcome = iota
	Yes             // the expression is true
	Unknown         // the expression is NULL, typically because a property is absent
	Failed          // a type conversion failed, or Budget was exceeded
)

// Budget is the maximum number of steps in one evaluation. Each instruction costs one step, and IN
// and the string searches cost one more per stepBytes of input.
const (
	Budget    = 1 << 16
	stepBytes = 64
)

// typ is the type of a value.
type typ uint8

const (
	typNull typ = iota
	typBool
	typInt // 32 bits; stored in value.integer
	typLong
	typDouble
	typText
)

type value struct {
	typ     typ
	integer int64 // integer value; for a boolean, 1 if true
	real    float64
	text    []byte
}

func boolean(b bool) value {
	if b {
		return value{typ: typBool, integer: 1}
	}
	return value{typ: typBool}
}

func (v *value) isTrue() bool  { return v.typ == typBool && v.integer == 1 }
func (v *value) isFalse() bool { return v.typ == typBool && v.integer == 0 }

// Scratch is reusable memory for evaluations. The zero value is ready to use. It is not safe for
// concurrent use.
type Scratch struct {
	properties [][]byte
	stack      []value
	steps      int
}

// Match reports whether a message with the encoded properties run matches f.
func (f *Filter) Match(run []byte, s *Scratch) bool { return f.Eval(run, s) == Yes }

// Eval evaluates f on a message's properties, encoded as in package message. It does not modify run.
func (f *Filter) Eval(run []byte, s *Scratch) Outcome {
	s.steps = Budget
	f.load(run, s)
	s.stack = s.stack[:0]
	for pc := 0; pc < len(f.code); pc++ {
		in := &f.code[pc]
		s.steps--
		if s.steps < 0 {
			return Failed
		}
		jump, ok := f.step(in, s)
		if !ok {
			return Failed
		}
		if jump {
			pc = int(in.arg) - 1
		}
	}
	return outcome(&s.stack[0])
}

func outcome(v *value) Outcome {
	switch {
	case v.isTrue():
		return Yes
	case v.typ == typNull:
		return Unknown
	}
	return No
}

// load extracts the properties that f refers to, in one pass. If a name occurs more than once, the
// last value wins.
func (f *Filter) load(run []byte, s *Scratch) {
	if cap(s.properties) < len(f.names) {
		s.properties = make([][]byte, len(f.names))
	}
	s.properties = s.properties[:len(f.names)]
	clear(s.properties)
	for len(f.names) > 0 {
		name, text, rest, ok := message.NextProperty(run)
		if !ok {
			return
		}
		if at, ok := f.find(name); ok {
			if text == nil {
				text = []byte{}
			}
			s.properties[at] = text
		}
		run = rest
	}
}

// find returns the slot of a property name. It uses a map if f has many names, and a linear search
// otherwise.
func (f *Filter) find(name []byte) (int, bool) {
	if f.slots != nil {
		at, ok := f.slots[string(name)]
		return at, ok
	}
	for i, n := range f.names {
		if n == string(name) {
			return i, true
		}
	}
	return 0, false
}

// step executes one instruction. If jump is true, execution continues at in.arg. If ok is false,
// the evaluation has failed.
func (f *Filter) step(in *instruction, s *Scratch) (jump, ok bool) {
	top := len(s.stack) - 1
	switch in.op {
	case opConstant:
		s.stack = append(s.stack, f.constants[in.arg])
	case opProperty:
		v := value{text: s.properties[in.arg]}
		if v.text != nil {
			v.typ = typText
		}
		s.stack = append(s.stack, v)
	case opDup:
		s.stack = append(s.stack, s.stack[top])
	case opNip:
		s.stack[top-1] = s.stack[top]
		s.stack = s.stack[:top]
	case opJumpTrue:
		return s.stack[top].isTrue(), true
	case opJumpFalse:
		return s.stack[top].isFalse(), true
	case opAnd, opOr:
		s.stack[top-1] = combine(in.op == opOr, &s.stack[top-1], &s.stack[top])
		s.stack = s.stack[:top]
	case opEqual, opLess, opLessEqual, opGreater, opGreaterEqual:
		v, ok := compare(in.op, &s.stack[top-1], &s.stack[top])
		s.stack[top-1] = v
		s.stack = s.stack[:top]
		return false, ok
	case opBetweenHigh, opOutsideHigh:
		return false, s.high(in.op)
	default:
		s.stack[top] = f.unary(in, s, &s.stack[top])
	}
	return false, true
}

// high evaluates the upper bound of [NOT] BETWEEN. It changes the stack from (value, lower result,
// upper bound) to (value, result).
func (s *Scratch) high(op op) bool {
	top := len(s.stack) - 1
	how := opLessEqual
	if op == opOutsideHigh {
		how = opGreater
	}
	v, ok := compare(how, &s.stack[top-2], &s.stack[top])
	s.stack[top-1] = combine(op == opOutsideHigh, &s.stack[top-1], &v)
	s.stack = s.stack[:top]
	return ok
}

// unary returns the result of a unary instruction on v.
func (f *Filter) unary(in *instruction, s *Scratch, v *value) value {
	switch in.op {
	case opNot:
		if v.typ == typNull {
			return value{}
		}
		return boolean(v.integer == 0)
	case opNegate:
		return negate(v)
	case opIsNull:
		return boolean(v.typ == typNull)
	case opCast:
		if v.typ == typNull {
			return value{}
		}
		return boolean(v.isTrue())
	case opIn, opNotIn:
		s.steps -= len(v.text) / stepBytes
		if v.typ != typText {
			return value{}
		}
		return boolean(f.lists[in.arg].has(v.text) != (in.op == opNotIn))
	}
	s.steps -= len(v.text) / stepBytes
	return f.search(in, v)
}

// search evaluates CONTAINS, STARTSWITH, ENDSWITH and their negations. If the pattern is empty or v
// is not a string, the result is false, even for the negations.
func (f *Filter) search(in *instruction, v *value) value {
	pattern := f.constants[in.arg].text
	if v.typ != typText || len(pattern) == 0 {
		return boolean(false)
	}
	switch in.op {
	case opContains, opNotContains:
		return boolean(bytes.Contains(v.text, pattern) != (in.op == opNotContains))
	case opStarts, opNotStarts:
		return boolean(bytes.HasPrefix(v.text, pattern) != (in.op == opNotStarts))
	}
	return boolean(bytes.HasSuffix(v.text, pattern) != (in.op == opNotEnds))
}

func negate(v *value) value {
	switch v.typ {
	case typInt:
		return value{typ: typInt, integer: int64(int32(-v.integer))}
	case typLong:
		return value{typ: typLong, integer: -v.integer}
	case typDouble:
		return value{typ: typDouble, real: -v.real}
	}
	return value{}
}

// combine returns the three-valued OR of a and b if or is true, and their AND otherwise.
func combine(or bool, a, b *value) value {
	switch {
	case a.typ == typBool && (a.integer == 1) == or:
		return boolean(or)
	case b.typ == typBool && (b.integer == 1) == or:
		return boolean(or)
	case a.typ == typNull || b.typ == typNull:
		return value{}
	}
	return boolean(!or)
}

// compare evaluates =, <, <=, > or >=. Its second result is false if a string cannot be converted
// for the comparison.
func compare(op op, a, b *value) (value, bool) {
	if a.typ == typNull {
		if op == opEqual && b.typ == typNull {
			return boolean(true), true
		}
		return value{}, true
	}
	if b.typ == typNull {
		if op == opEqual {
			return boolean(false), true
		}
		return value{}, true
	}
	n, ok := order(op, a, b)
	switch op {
	case opLess:
		return boolean(n < 0), ok
	case opLessEqual:
		return boolean(n <= 0), ok
	case opGreater:
		return boolean(n > 0), ok
	case opGreaterEqual:
		return boolean(n >= 0), ok
	}
	return boolean(n == 0), ok
}

// order compares two non-null values and returns -1, 0 or 1. As in Java, it returns -1 for a boolean and a number. The
// second result is false if a string cannot be converted for the comparison.
func order(op op, a, b *value) (int, bool) {
	if a.typ == typText && b.typ == typText {
		if op == opEqual {
			return bytes.Compare(a.text, b.text), true
		}
		x, okx := parseDouble(a.text)
		y, oky := parseDouble(b.text)
		return compareDoubles(x, y), okx && oky
	}
	if a.typ == typBool && b.typ == typText {
		return 0, false // Java fails here, but only for this operand order
	}
	x, okx := as(a, b.typ)
	y, oky := as(b, a.typ)
	switch {
	case !okx || !oky:
		return 0, false
	case x.typ == typBool && y.typ == typBool, x.typ <= typLong && y.typ <= typLong && x.typ != typBool &&
		y.typ != typBool:
		return compareInts(x.integer, y.integer), true
	case x.typ == typBool || y.typ == typBool:
		return -1, true
	}
	return compareDoubles(x.double(), y.double()), true
}

func (v *value) double() float64 {
	if v.typ == typDouble {
		return v.real
	}
	return float64(v.integer)
}

// as converts a string to type to. Other values are returned unchanged.
func as(v *value, to typ) (value, bool) {
	if v.typ != typText {
		return *v, true
	}
	var ok bool
	out := value{typ: to}
	switch to {
	case typBool:
		return boolean(isTrue(v.text)), true
	case typInt:
		out.integer, ok = parseInt(v.text, 32)
	case typLong:
		out.integer, ok = parseInt(v.text, 64)
	default:
		out.real, ok = parseDouble(v.text)
	}
	return out, ok
}

// list is the set of strings on the right side of IN.
type list struct {
	few  []string
	many map[string]struct{}
}

// maxLinearSearch is the largest set for which a linear search is faster than a map.
const maxLinearSearch = 8

func newList(items []string) list {
	if len(items) <= maxLinearSearch {
		return list{few: items}
	}
	l := list{many: make(map[string]struct{}, len(items))}
	for _, s := range items {
		l.many[s] = struct{}{}
	}
	return l
}

func (l *list) has(text []byte) bool {
	for _, s := range l.few {
		if s == string(text) {
			return true
		}
	}
	_, ok := l.many[string(text)]
	return ok
}

// String returns the source of the expression.
func (f *Filter) String() string { return strings.Clone(f.source) }
