package wire

import (
	"encoding/json"
	"reflect"
	"testing"
)

// The non-standard JSON that RocketMQ accepts decodes to the same value as standard JSON.
func TestRelaxedBodies(t *testing.T) {
	want := map[string]any{"table": map[string]any{"0": "a:{1:2}", "1": "it's\x01"}, "list": []any{1.0, nil, true}}
	for _, text := range []string{
		`{"table":{"0":"a:{1:2}","1":"it's\u0001"},"list":[1,null,true]}`,
		`{"table":{0:"a:{1:2}",1:"it's\u0001"},"list":[1,null,true]}`,
		"{table:{0:'a:{1:2}',1:\"it's\x01\"},list:[1,null,true,],}",
		"{ /* why */ 'table' : { 0 : \"a:{1:2}\" , // x\n 1 : 'it\\'s\\x01' } , list : [ 1 , null , true ] }",
	} {
		var got map[string]any
		if err := Unmarshal([]byte(text), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v %v", text, err, got)
		}
	}
	for _, text := range []string{``, `{`, `{"a":1`, `{"a" 1}`, `{"a":"b`, `nonsense`, "\x01", `{"a":1}}`} {
		var got map[string]any
		if err := Unmarshal([]byte(text), &got); err == nil {
			t.Errorf("%q was accepted as %v", text, got)
		}
	}
}

// strict preserves the meaning of valid JSON, and does not panic on anything else.
func FuzzRelaxed(f *testing.F) {
	f.Add([]byte(`{"a":[1,{"b":null},"\ud83d\ude00"],'c':{0:"x",}}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		var plain, relaxed any
		if json.Unmarshal(b, &plain) != nil {
			_ = strict(b)
			return
		}
		if err := json.Unmarshal(strict(b), &relaxed); err != nil || !reflect.DeepEqual(plain, relaxed) {
			t.Fatalf("%q becomes %q: %v", b, strict(b), err)
		}
	})
}
