package derivetest

import (
	"reflect"
	"unsafe"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Overwritten is what stands in the place of a text after the call that it was valid in: no byte of it is UTF-8.
const Overwritten = 0xFF

// Fleeting hands rows on as a deriver does: their texts stand in buffers that are overwritten after each call. A sink
// that keeps one of them without copying it is found by what it then says.
func Fleeting(to trail.Sink) trail.Sink { return fleeting{to} }

type fleeting struct{ to trail.Sink }

func (f fleeting) Message(m *trail.StoredMessage)       { lend(m.Clone(), f.to.Message) }
func (f fleeting) Delivery(d *trail.StoredDelivery)     { lend(d.Clone(), f.to.Delivery) }
func (f fleeting) Settlement(s *trail.StoredSettlement) { lend(s.Clone(), f.to.Settlement) }
func (f fleeting) Step(s *trail.StoredStep)             { lend(s.Clone(), f.to.Step) }
func (f fleeting) Happening(h *trail.Happening)         { lend(h.Clone(), f.to.Happening) }

// lend calls f with a row of its own and overwrites the row's buffers afterwards.
func lend[T any](row *T, f func(*T)) {
	var buffers [][]byte
	eachText(reflect.ValueOf(row).Elem(), func(v reflect.Value) {
		b := []byte(v.String())
		buffers = append(buffers, b)
		v.SetString(unsafe.String(unsafe.SliceData(b), len(b)))
	})
	f(row)
	for _, b := range buffers {
		Overwrite(b)
	}
}

// Overwrite spoils a buffer whose time is over.
func Overwrite(b []byte) {
	for i := range b {
		b[i] = Overwritten
	}
}

// eachText calls f for every text of a row that can be set: those of its maps are the maps' own.
func eachText(v reflect.Value, f func(reflect.Value)) {
	switch v.Kind() {
	case reflect.String:
		if v.Len() > 0 {
			f(v)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			eachText(v.Field(i), f)
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachText(v.Index(i), f)
		}
	}
}
