package messages

import (
	"bytes"
	"testing"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/bodiestest"
)

func TestTheSameFileKeepsItsStoredForm(t *testing.T) {
	stored, err := bodies.Pack(bodiestest.DescriptorSet())
	if err != nil {
		t.Fatal(err)
	}
	stored[4]++ // the time in gzip's header, as a stand-in for another compressor
	old, err := bodies.Compile(bodies.Spec{Descriptors: stored, Type: "Order"})
	if err != nil {
		t.Fatal(err)
	}
	for field, wantKept := range map[string]bool{"order_id": true, "order_no": false} {
		file := bytes.ReplaceAll(bodiestest.DescriptorSet(), []byte("order_id"), []byte(field))
		schema, err := compileSchema(&api.SetTopicSchema{DescriptorSet: file, Type: "Order"}, old)
		if err != nil {
			t.Fatal(err)
		}
		if kept := bytes.Equal(schema.Spec().Descriptors, stored); kept != wantKept {
			t.Errorf("with the field %s: kept is %v, want %v", field, kept, wantKept)
		}
	}
}
