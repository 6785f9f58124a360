package trail

import (
	"reflect"
	"strings"
	"testing"
	"unsafe"
)

// A clone equals the original and shares no memory with it. Reflection makes the test cover fields
// that are added later.
func TestCloneIsDeep(t *testing.T) {
	var m StoredMessage
	var d StoredDelivery
	var s StoredSettlement
	var p StoredStep
	var h Event
	for _, c := range []struct {
		row   any
		clone func() any
	}{
		{&m, func() any { return m.Clone() }},
		{&d, func() any { return d.Clone() }},
		{&s, func() any { return s.Clone() }},
		{&p, func() any { return p.Clone() }},
		{&h, func() any { return h.Clone() }},
	} {
		fill(reflect.ValueOf(c.row).Elem())
		got := c.clone()
		if !reflect.DeepEqual(got, c.row) {
			t.Errorf("clone %+v differs from the original %+v", got, c.row)
		}
		name := reflect.TypeOf(c.row).Elem().Name()
		checkNotShared(t, name, reflect.ValueOf(c.row).Elem(), reflect.ValueOf(got).Elem())
	}
}

// fill sets every field to a non-zero value.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(strings.Repeat("x", 3))
	case reflect.Int32, reflect.Int64:
		v.SetInt(7)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(7)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0))
		fill(v.Index(1))
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"a": "b"}))
	case reflect.Bool:
		v.SetBool(true)
	default:
		panic("unsupported field kind: " + v.Kind().String())
	}
}

// checkNotShared fails the test if a and b share the memory of any string, slice or map.
func checkNotShared(t *testing.T, at string, a, b reflect.Value) {
	t.Helper()
	switch a.Kind() {
	case reflect.String:
		if unsafe.StringData(a.String()) == unsafe.StringData(b.String()) {
			t.Errorf("%s is not copied", at)
		}
	case reflect.Struct:
		for i := range a.NumField() {
			checkNotShared(t, at+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))
		}
	case reflect.Slice:
		if a.Pointer() == b.Pointer() {
			t.Errorf("%s is not copied", at)
		}
		for i := range a.Len() {
			checkNotShared(t, at+"[]", a.Index(i), b.Index(i))
		}
	case reflect.Map:
		if a.Pointer() == b.Pointer() {
			t.Errorf("%s is not copied", at)
		}
	}
}
