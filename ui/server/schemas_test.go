package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies/bodiestest"
)

func schemaRequest(r api.SetTopicSchema) string {
	b, _ := json.Marshal(r)
	return string(b)
}

func TestSchemaDecodesBodies(t *testing.T) {
	c, _, _ := withDefiner(t, nil)
	c.broker.topics["orders"] = inspect.Topic{Name: "orders", Messages: 2, Queues: []inspect.Queue{{Max: 2}}}
	c.broker.store(1000, 0, 0, bodiestest.Protobuf("shop.Order", `{"orderId":7}`), "UNIQ_KEY", "ID1")
	c.broker.store(2000, 1, 0, []byte("hello"), "UNIQ_KEY", "ID2")
	body := func(id string) api.Body { return decode[api.Body](t, c.get(t, "/api/v1/messages/"+id+"/body")) }
	const path = "/topics/orders/schema"

	r := api.SetTopicSchema{DescriptorSet: bodiestest.DescriptorSet()}
	wantProblem(t, post(c, path, schemaRequest(r)), http.StatusBadRequest, "shop.Order, shop.Refund")
	r.Type, r.DryRun = "Order", true
	want := api.SchemaTrial{Messages: 2, Decoded: 1, Error: "the body is not a valid shop.Order"}
	if got := decode[api.TopicSchema](t, post(c, path, schemaRequest(r))); got.Type != "shop.Order" || *got.Trial != want {
		t.Errorf("dry run: got %+v with %+v, want %+v", got, got.Trial, want)
	}
	if b := body("ID1"); b.Kind != "binary" {
		t.Errorf("a dry run changed the body to %+v", b)
	}

	r.DryRun = false
	decode[api.TopicSchema](t, post(c, path, schemaRequest(r)))
	if b := body("ID1"); b.Kind != "json" || b.ProtobufType != "shop.Order" || !strings.HasPrefix(b.Text, `{"order_id":7,`) || b.Hex != "0807" {
		t.Errorf("got %+v", b)
	}
	if b := body("ID2"); b.Text != "hello" || b.SchemaError != want.Error {
		t.Errorf("got %+v", b)
	}
	if l := decode[api.TopicTail](t, c.get(t, "/api/v1/topics/orders/tail")).Messages[0]; !strings.HasPrefix(l.Text, `{"order_id":7,`) {
		t.Errorf("the tail shows %+v", l)
	}

	decode[api.TopicSchema](t, post(c, path, `{"type":"Refund"}`))
	if got := decode[api.TopicSchema](t, c.get(t, "/api/v1"+path)); got.Type != "shop.Refund" || got.ChangedAt == 0 {
		t.Errorf("after changing only the type: %+v", got)
	}
	decode[api.TopicSchema](t, post(c, path, `{"delete":true}`))
	if b := body("ID1"); b.Kind != "binary" || b.SchemaError != "" {
		t.Errorf("after deleting the schema: %+v", b)
	}
	wantProblem(t, post(c, "/topics/absent/schema", schemaRequest(r)), http.StatusNotFound, "absent")
}
