package derivetest

import (
	"reflect"
	"unsafe"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Overwritten is the byte that Overwrite fills buffers with. It never occurs in valid UTF-8.
const Overwritten = 0xFF

// Transient returns a sink that passes rows to another sink and overwrites their strings after each
// call, as a Deriver may. It exposes sinks that retain a string without copying it.
func Transient(to trail.Sink) trail.Sink { return transient{to} }

type transient struct{ to trail.Sink }

func (f transient) Message(m *trail.StoredMessage)       { lend(m.Clone(), f.to.Message) }
func (f transient) Delivery(d *trail.StoredDelivery)     { lend(d.Clone(), f.to.Delivery) }
func (f transient) Settlement(s *trail.StoredSettlement) { lend(s.Clone(), f.to.Settlement) }
func (f transient) Step(s *trail.StoredStep)             { lend(s.Clone(), f.to.Step) }
func (f transient) Event(h *trail.Event)                 { lend(h.Clone(), f.to.Event) }

// lend moves the row's strings into temporary buffers, calls f, and then overwrites the buffers.
func lend[T any](row *T, f func(*T)) {
	var buffers [][]byte
	eachString(reflect.ValueOf(row).Elem(), func(v reflect.Value) {
		b := []byte(v.String())
		buffers = append(buffers, b)
		v.SetString(unsafe.String(unsafe.SliceData(b), len(b)))
	})
	f(row)
	for _, b := range buffers {
		Overwrite(b)
	}
}

// Overwrite fills a buffer that is no longer valid, so that any later use is noticed.
func Overwrite(b []byte) {
	for i := range b {
		b[i] = Overwritten
	}
}

// eachString calls f for every non-empty string in a row, except those in maps.
func eachString(v reflect.Value, f func(reflect.Value)) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > 0 {
			f(v)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			eachString(v.Field(i), f)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachString(v.Index(i), f)
		}
	}
}
