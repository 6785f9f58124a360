package shard

import (
	"bytes"
	"strconv"
)

// endsField starts the list of queue ends in a checkpoint's JSON. It cannot occur inside a JSON
// string, where its quotes would be escaped.
const endsField = `,"queues":[`

// cutEnds parses the queue ends in a checkpoint's JSON without reflection. With 100,000 queues they make up
// nearly all of the file. It returns the ends and their byte range [from, to). If they are not formatted
// exactly as json.Marshal writes them, it returns an empty range and leaves them to encoding/json.
func cutEnds(b []byte) (ends []queueEnd, from, to int) {
	const least = len(`{"topic":"","id":0,"end":0,"last":0},`)
	from = bytes.Index(b, []byte(endsField))
	if from < 0 {
		return nil, 0, 0
	}
	rest := b[from+len(endsField):]
	for len(rest) > 0 && rest[0] != ']' {
		if len(ends) > 0 {
			if rest[0] != ',' {
				return nil, 0, 0
			}
			rest = rest[1:]
		}
		var e queueEnd
		var ok bool
		rest, ok = e.cut(rest, ends)
		if !ok {
			return nil, 0, 0
		}
		if ends == nil {
			ends = make([]queueEnd, 0, min(len(rest), 64<<20)/(2*least)+1)
		}
		ends = append(ends, e)
	}
	if len(rest) == 0 {
		return nil, 0, 0
	}
	return ends, from, len(b) - len(rest) + 1
}

// cut parses one queue end from the start of b, and reports whether b has the form that
// json.Marshal writes. Consecutive queues usually belong to the same topic, so it reuses the topic
// string of the last element of before.
func (e *queueEnd) cut(b []byte, before []queueEnd) (rest []byte, ok bool) {
	b, ok = bytes.CutPrefix(b, []byte(`{"topic":"`))
	end := bytes.IndexByte(b, '"')
	if !ok || end < 0 || bytes.IndexByte(b[:end], '\\') >= 0 {
		return nil, false
	}
	if n := len(before); n > 0 && before[n-1].Topic == string(b[:end]) {
		e.Topic = before[n-1].Topic
	} else {
		e.Topic = string(b[:end])
	}
	b = b[end+1:]
	id := int64(0)
	for _, f := range []struct {
		name string
		bits int
		to   *int64
	}{{`,"id":`, 32, &id}, {`,"end":`, 64, &e.End}, {`,"last":`, 64, &e.Last}} {
		*f.to, b, ok = cutNumber(b, f.name, f.bits)
		if !ok {
			return nil, false
		}
	}
	e.ID = int32(id)
	return bytes.CutPrefix(b, []byte("}"))
}

func cutNumber(b []byte, name string, bits int) (v int64, rest []byte, ok bool) {
	b, ok = bytes.CutPrefix(b, []byte(name))
	n := 0
	for n < len(b) && (b[n] >= '0' && b[n] <= '9' || b[n] == '-') {
		n++
	}
	if !ok || n == 0 || n > 1 && b[0] == '0' {
		return 0, nil, false
	}
	v, err := strconv.ParseInt(string(b[:n]), 10, bits)
	return v, b[n:], err == nil
}
