package sender

import (
	"fmt"
	"strings"
	"testing"
)

// parse returns the client and the group of a text such as "billing 10.0.0.2@200#1 10.0.0.2:5000".
func parse(text string) (Client, string) {
	parts := append(strings.Split(text, " "), "", "")
	return ClientOf(parts[1], parts[2]), parts[0]
}

func producer(text string) Producer {
	client, group := parse(text)
	return Producer{client, group}
}

func TestIdentify(t *testing.T) {
	const web, second = "shop 10.0.0.1@100#1", 1_000_000
	for _, c := range []struct {
		name, origin, producer string
		holding, done, late    []string // consumers that hold the message, have acknowledged it, or get it after the send
		isDeferred             bool
		want                   string
	}{
		{name: "the only reader in the process", origin: web, producer: "shop 10.0.0.2@200#1",
			holding: []string{"g 10.0.0.2@200#2", "other 10.0.0.3@300#1"}, want: "g process [g]"},
		{name: "rocketmq-spring's client IDs", origin: web, producer: "shop 10.0.0.2@200#1",
			holding: []string{"g 10.0.0.2@ns:9876@200@77"}, want: "g process [g]"},
		{name: "a shared client", origin: web, producer: "shop 10.0.0.2@200", holding: []string{"g 10.0.0.2@200"}, want: "g client [g]"},
		{name: "a holder in another process", origin: web, producer: "jobs 10.0.0.2@200#1", holding: []string{"g 10.0.0.3@300#1"}, want: "  []"},
		{name: "the origin's second producer", origin: web, producer: "timers 10.0.0.1@100#2", holding: []string{"g 10.0.0.1@100#3"}, want: " process [g]"},
		{name: "the origin's shared client", origin: "shop a@100", producer: "shop a@100", holding: []string{"g a@100"}, want: " client [g]"},
		{name: "a listener with a pool", origin: web, producer: "shop 10.0.0.2@200#1",
			holding: []string{"audit 10.0.0.2@200#2"}, done: []string{"g 10.0.0.2@200#3"}, want: " process [audit g]"},
		{name: "an outbox or a user", origin: web, producer: "shop 10.0.0.2@200#1", done: []string{"g 10.0.0.2@200#3"}, want: " process [g]"},
		{name: "a reader that is behind", origin: web, producer: "shop 10.0.0.2@200#1",
			holding: []string{"g 10.0.0.2@200#2"}, late: []string{"audit 10.0.0.2@200#3"}, want: "g process [g]"},
		{name: "containers with one private address", origin: web, producer: "shop 172.17.0.2@1#1 10.0.0.2:1",
			holding: []string{"g 172.17.0.2@1#2 10.0.0.2:2", "other 172.17.0.2@1#3 10.0.0.3:1"}, want: "g process [g]"},
		{name: "a company-wide producer group", origin: "mall_pg a@web", producer: "mall_pg b@job", holding: []string{"mall_cg c@x"}, want: " timing [mall_cg]"},
		{name: "a name", origin: web, producer: "g-out b@job", holding: []string{"g b@x", "other c@x"}, want: "g name [g]"},
		{name: "a name in another process", origin: web, producer: "g-out b@200", holding: []string{"g c@300"}, want: " name [g]"},
		{name: "the application's name", origin: web, producer: "pay-producer b@200#1",
			holding: []string{"pay-consumer b@200#2", "refunds b@200#3"}, want: " process [pay-consumer refunds]"},
		{name: "timing", origin: web, producer: "jobs b@job", holding: []string{"g c@x"}, want: "g timing [g]"},
		{name: "timing and another reader", origin: web, producer: "jobs b@job", holding: []string{"g c@x"}, done: []string{"h d@x"}, want: " timing [g h]"},
		{name: "timing of a scheduled message", origin: web, producer: "jobs b@job", holding: []string{"g c@x"}, isDeferred: true, want: " timing [g]"},
		{name: "timing on the origin's host", origin: "shop b@web", producer: "jobs b@job", holding: []string{"g c@x"}, want: " timing [g]"},
		{name: "a handler's scheduled message", origin: web, producer: "shop b@200#1", holding: []string{"g b@200#2"}, isDeferred: true, want: "g process [g]"},
	} {
		send, producers := Send{Producer: producer(c.producer), AtMicros: 2 * second, IsDeferred: c.isDeferred}, Producers{}
		producers.Add(send.Producer)
		producers.Add(producer(c.origin))
		deliver := func(consumers []string, from, to int64) {
			for _, text := range consumers {
				client, group := parse(text)
				send.Deliveries = append(send.Deliveries, Delivery{Reader: Reader{Group: group}, Consumer: client, Origin: producer(c.origin), FromMicros: from, ToMicros: to})
			}
		}
		deliver(c.holding, second, 5*second)
		deliver(c.done, second, second+1)
		deliver(c.late, 3*second, 5*second)
		r := Identify([]Send{send}, producers)
		if got := fmt.Sprint(r.Sender.Group, " ", r.Evidence, " ", r.Candidates); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestGroupsThatEachReadOneTagAreBothCandidates(t *testing.T) {
	var sends []Send
	for i := range 30 {
		d := Delivery{Reader: Reader{Group: []string{"east", "west"}[i%2]}, Consumer: ClientOf("b@200#2", ""), Origin: producer("shop a@100#1"), FromMicros: 1}
		sends = append(sends, Send{Producer: producer("shop b@200#1"), AtMicros: 2, Deliveries: []Delivery{d}})
	}
	if r := Identify(sends, nil); r.Sender.Group != "" || fmt.Sprint(r.Candidates) != "[east west]" {
		t.Errorf("got %+v", r)
	}
}
