package consumption

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
)

func TestABroadcastIsFinishedOnlyIfEachSubscriberSaysSo(t *testing.T) {
	at := &verdict.Location{Broker: "broker-a", Topic: "prices", QueueID: 1, QueueOffset: 5}
	subscriber := &inspect.Member{Subscriptions: []inspect.Subscription{{Topic: "prices"}}}
	reading := func(id int32, offset int64, dropped bool) broadcaster {
		q := api.RunningQueue{Broker: "broker-a", Topic: "prices", QueueID: id, Committed: offset, Dropped: dropped}
		return broadcaster{Member: subscriber, queues: []api.RunningQueue{q}}
	}
	for name, c := range map[string]struct {
		second   broadcaster
		finished bool
	}{
		"past it":               {reading(1, 6, false), true},
		"at it":                 {reading(1, 5, false), false},
		"only in another queue": {reading(0, 9, false), false},
		"has dropped the queue": {reading(1, 9, true), false},
		"before its rebalance":  {broadcaster{Member: subscriber}, false},
		"silent":                {broadcaster{Member: subscriber, silent: true}, false},
		"of another topic":      {broadcaster{Member: &inspect.Member{Subscriptions: []inspect.Subscription{{Topic: "rates"}}}}, true},
	} {
		p := BroadcastProgress{asked: true, consumers: []broadcaster{reading(1, 6, false), c.second}}
		if obstacle := p.Obstacle(at); (obstacle == "") != c.finished {
			t.Errorf("%s: the obstacle is %q", name, obstacle)
		}
	}
}

func TestAnEmptyResponseIsNotARefusal(t *testing.T) {
	if b, canReport := broadcasterOf(&inspect.Member{}, nil, nil); !canReport || !b.silent {
		t.Errorf("after an empty response: got %+v and %v", b, canReport)
	}
	if _, canReport := broadcasterOf(&inspect.Member{}, nil, errors.ErrUnsupported); canReport {
		t.Error("a consumer that refuses the request is waited for")
	}
}
