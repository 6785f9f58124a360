package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A message of priority 2 waited while others were delivered. Only recorded deliveries of higher priorities count.
func TestOvertaken(t *testing.T) {
	const s = 1_000_000
	m := trail.Message{ID: "A1", Broker: "b", Topic: "alarms", QueueID: 2, QueueOffset: 5, Position: 9,
		AppendedMicros: 10 * s}
	retry := m
	retry.Topic, retry.OriginTopic, retry.PopGroup, retry.QueueID = "%RETRY%g+alarms", "alarms", "g", 0
	handed := func(at int64) []trail.Delivery {
		return []trail.Delivery{{Group: "h", Broker: "b", Topic: "alarms", QueueID: 2, From: 0, To: 9,
			SentMicros: 11 * s},
			{Group: "g", Broker: "b", Topic: m.Topic, QueueID: 2, From: 5, To: 6, SentMicros: at}}
	}
	taken := []trail.TakenOfQueue{{QueueID: 0, Messages: 8}, {QueueID: 2, Messages: 1}, {QueueID: 5, Messages: 3},
		{QueueID: 7, Messages: 40}}
	for name, c := range map[string]struct {
		m     trail.Message
		by    []trail.Delivery
		state State
		order string
		want  string
	}{
		"delivered": {m, handed(22 * s), Consumed, inspect.HighestFirst,
			"waited 12 s: messages of priority 5, 7 were delivered first"},
		"0 is the highest": {m, handed(22 * s), Consumed, inspect.ZeroFirst,
			"waited 12 s: messages of priority 0 were delivered first"},
		"still waiting": {m, nil, Waiting, inspect.HighestFirst,
			"waited 40 s: messages of priority 5, 7 were delivered first"},
		"a short wait":  {m, handed(10*s + 900_000), Consumed, inspect.HighestFirst, ""},
		"unknown state": {m, nil, Unknown, inspect.HighestFirst, ""},
		"a retry ranks last": {retry, nil, Waiting, inspect.HighestFirst,
			"waited 40 s: messages of priority 0, 2, 5, 7 were delivered first"},
	} {
		life := trail.Lifecycle{Messages: []trail.Message{c.m}, Deliveries: c.by}
		v := Verdict{Group: "g", State: c.state,
			Where: Location{Broker: "b", Topic: c.m.Topic, QueueID: c.m.QueueID, QueueOffset: 5, Position: 9}}
		w, waited := WaitOf(&v, &life, 50*s)
		if waited {
			v.Overtaken(w, c.order, taken)
		}
		got := ""
		for _, e := range v.Evidence {
			got += e.Text
		}
		if got != c.want || waited && w.Topic != "alarms" {
			t.Errorf("%s: %q %+v", name, got, w)
		}
	}
	v := Verdict{Where: Location{QueueID: 2}}
	v.Overtaken(Wait{ToMicros: 9 * s, Over: true}, inspect.HighestFirst, taken[:2])
	if len(v.Evidence) > 0 {
		t.Errorf("lower priorities were delivered: %v", v.Evidence)
	}
}
