package derive

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrState is wrapped by every error that Restore returns.
var ErrState = errors.New("derive: malformed state")

// stateVersion is the first byte of the saved state. The rest consists of varints and
// length-prefixed strings:
//
//	version 1 | now | producers: n, {ref, pos, six strings} | topics: n, {name, queues: n, {id, next, micros},
//	groups: n, {name, progress: n, {id, committed, acked, first, delivered}}} |
//	pending reports: n, {request, id, millis, retries, group, host}
const stateVersion = 1

// Save appends the Deriver's state to dst. A Deriver restored from it produces the same rows as this one.
func (d *Deriver) Save(dst []byte) []byte {
	e := encoder{append(dst, stateVersion)}
	e.ints(d.now, int64(len(d.producers)))
	for _, p := range d.producers {
		e.ints(int64(p.Ref), p.pos)
		e.texts(p.Group, p.ClientID, p.Addr, p.Language, p.Version, p.Protocol)
	}
	e.ints(int64(len(d.topics)))
	for _, t := range d.topics {
		e.topic(t)
	}
	e.ints(int64(len(d.pending.at)))
	for i := range d.pending.ring { // oldest first
		if b := &d.pending.ring[(d.pending.next+i)%len(d.pending.ring)]; b.live {
			e.texts(b.key.request, b.key.id)
			e.ints(b.millis, b.retries)
			e.texts(b.group, b.clientHost)
		}
	}
	return e.b
}

// Restore creates a Deriver from the output of Save.
func Restore(o Options, state []byte) (*Deriver, error) {
	d := New(o)
	if len(state) == 0 || state[0] != stateVersion {
		return nil, fmt.Errorf("%w: unsupported version %v, want %d", ErrState, state[:min(1, len(state))], stateVersion)
	}
	s := decoder{b: state[1:]}
	d.now = s.int()
	for range s.count() {
		p := &producer{}
		p.Ref, p.pos = uint32(s.int()), s.int()
		for _, text := range []*string{&p.Group, &p.ClientID, &p.Addr, &p.Language, &p.Version, &p.Protocol} {
			*text = s.text()
		}
		d.producers[p.Ref] = p
	}
	for range s.count() {
		s.topic(d.newTopic(s.text()))
	}
	for range s.count() {
		b := pendingReport{key: reportKey{s.text(), s.text()}, live: true}
		b.millis, b.retries, b.group, b.clientHost = s.int(), s.int(), s.text(), s.text()
		d.pending.add(b)
	}
	if s.err == nil && len(s.b) > 0 {
		s.err = fmt.Errorf("%w: %d trailing bytes", ErrState, len(s.b))
	}
	if s.err != nil {
		return nil, s.err
	}
	return d, nil
}

type encoder struct{ b []byte }

func (e *encoder) ints(all ...int64) {
	for _, n := range all {
		e.b = binary.AppendVarint(e.b, n)
	}
}

func (e *encoder) texts(all ...string) {
	for _, s := range all {
		e.b = append(binary.AppendUvarint(e.b, uint64(len(s))), s...)
	}
}

func (e *encoder) topic(t *topic) {
	e.texts(t.name)
	e.ints(int64(len(t.queues)))
	for id, q := range t.queues {
		e.ints(int64(id), q.next, q.micros)
	}
	e.ints(int64(len(t.groups)))
	for name, places := range t.groups {
		e.texts(name)
		e.ints(int64(len(places)))
		for id, p := range places {
			e.ints(int64(id), p.committed, p.acked, p.first, p.delivered)
		}
	}
}

// decoder reads the output of encoder. After the first error it returns zero values.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) fail(what string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s is truncated (%d bytes left)", ErrState, what, len(d.b))
	}
	d.b = nil
}

func (d *decoder) int() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.fail("a number")
		return 0
	}
	d.b = d.b[n:]
	return v
}

// count reads the length of a list. Each element takes at least one byte, which bounds a valid length.
func (d *decoder) count() int {
	n := d.int()
	if n < 0 || n > int64(len(d.b)) {
		d.fail(fmt.Sprintf("a list of %d elements", n))
		return 0
	}
	return int(n)
}

func (d *decoder) text() string {
	n, width := binary.Uvarint(d.b)
	if width <= 0 || n > uint64(len(d.b)-width) {
		d.fail("a string")
		return ""
	}
	s := string(d.b[width : width+int(n)])
	d.b = d.b[width+int(n):]
	return s
}

func (d *decoder) topic(t *topic) {
	for range d.count() {
		id := int32(d.int())
		t.queues[id] = &queue{next: d.int(), micros: d.int()}
	}
	for range d.count() {
		places := map[int32]*progress{}
		t.groups[d.text()] = places
		for range d.count() {
			id := int32(d.int())
			places[id] = &progress{d.int(), d.int(), d.int(), d.int()}
		}
	}
}
