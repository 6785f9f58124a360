package setting

import (
	"testing"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

func TestIDFields(t *testing.T) {
	for text, want := range map[string]struct{ stored, shown string }{
		"Auto": {}, "自动": {}, "OFF": {"off", "off"}, "关闭": {"off", "off"},
		"orderCode， buyer.id; auto": {"auto;orderCode;buyer.id", "auto,orderCode,buyer.id"},
	} {
		got, err := Topics.With(Topics.Default("T"), Values{"idFields": text})
		if err != nil || got.Attributes[catalog.IDFields] != want.stored || Topics.Values(&got)["idFields"] != want.shown {
			t.Errorf("%q: got %v, %v, want %v", text, got.Attributes, err, want)
		}
	}
	// A stored comma would split the attribute when a tool sends it back.
	for value, valid := range map[string]bool{"a;b.c": true, "a|property:b": true, "off": true, "a,b": false, "off;a": false, "a[0]": false} {
		if _, err := Topics.ChangeAttributes(nil, map[string]string{"+" + catalog.IDFields: value}); (err == nil) != valid {
			t.Errorf("the attribute %q: %v", value, err)
		}
	}
}
