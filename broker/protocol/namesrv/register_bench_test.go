package namesrv

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// BenchmarkRegister measures decoding and applying the registration of a broker with 1,000 topics.
func BenchmarkRegister(b *testing.B) {
	var r Registration
	r.Topics.Table = map[string]catalog.Topic{}
	for i := range 1000 {
		name := fmt.Sprintf("topic-%d", i)
		r.Topics.Table[name] = catalog.NewTopic(name, 8)
	}
	body, err := json.Marshal(r)
	if err != nil {
		b.Fatal(err)
	}
	t := NewTable()
	b.SetBytes(int64(len(body)))
	for b.Loop() {
		var got Registration
		if err := wire.Unmarshal(body, &got); err != nil {
			b.Fatal(err)
		}
		topics := make([]catalog.Topic, 0, len(got.Topics.Table))
		for _, t := range got.Topics.Table {
			topics = append(topics, t)
		}
		if err := t.Register(1, Member{Cluster: "c", Broker: "b", Addr: "a"}, topics, 1); err != nil {
			b.Fatal(err)
		}
	}
}
