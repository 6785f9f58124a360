package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func subscribeElsewhere(g *inspect.Group) {
	g.Subscriptions = []inspect.Subscription{{Topic: "refunds"}}
	g.Queues[0].Unsubscribed = true
}

func deleteGroup(g *inspect.Group) { *g = inspect.Group{Name: g.Name, Deleted: true} }

func TestRedeliveryIsPromisedOnlyIfNothingPreventsIt(t *testing.T) {
	const pull, pop, gone = "remoting", "grpc", "client-gone"
	for name, c := range map[string]struct {
		protocol         string
		change           func(*inspect.Group)
		because, outlook string
	}{
		"another consumer pulls": {pull, func(*inspect.Group) {}, gone, outlookRedelivery},
		"another consumer pops":  {pop, func(*inspect.Group) {}, gone, outlookRedelivery},
		"unsubscribed":           {pull, subscribeElsewhere, unsubscribed, outlookBlocked},
		"unsubscribed without an offset": {pull, func(g *inspect.Group) {
			subscribeElsewhere(g)
			g.Queues = nil
		}, unsubscribed, outlookBlocked},
		"deleted": {pull, deleteGroup, groupDeleted, outlookBlocked},
		"disabled": {pull, func(g *inspect.Group) { g.Queues[0].Blocked = inspect.GroupDisabled },
			inspect.GroupDisabled, outlookBlocked},
		"not a read queue": {pull, func(g *inspect.Group) { g.Queues[0].Stranded = inspect.NotReadable },
			inspect.NotReadable, outlookBlocked},
		"offline":            {pull, func(g *inspect.Group) { g.Online, g.Members = false, nil }, gone, outlookOffline},
		"never committed":    {pull, func(g *inspect.Group) { g.Queues[0].Committed = -1 }, gone, outlookNoOffset},
		"another filter":     {pull, func(g *inspect.Group) { g.Subscriptions[0].Expression = "shipped" }, gone, outlookFiltered},
		"a pull is no retry": {pull, func(g *inspect.Group) { g.RetryMaxTimes = 0 }, gone, outlookRedelivery},
		"no retries left":    {pop, func(g *inspect.Group) { g.RetryMaxTimes = 0 }, gone, outlookDeadLetter},
		"no ordered retries left": {pop, func(g *inspect.Group) { g.RetryMaxTimes, g.Queues[0].ByKey = 0, true },
			gone, outlookExhausted},
	} {
		g, d := group(96), delivery()
		g.Members, g.RetryMaxTimes, d.Protocol = []inspect.Member{{ClientID: "c2"}}, 2, c.protocol
		c.change(&g)
		v := judge(paid, trail.Lifecycle{Deliveries: []trail.Delivery{d}}, []inspect.Group{g}, 20_000)[0]
		if v.State != Delivered || v.Code != gone || v.Because != c.because || v.Values["outlook"] != c.outlook ||
			!Section.Has(c.outlook) {
			t.Errorf("%s: %+v", name, v)
		}
	}
}

func TestPendingCopiesOfAGroupThatStoppedReading(t *testing.T) {
	popRetry := retryFired
	popRetry.Topic, popRetry.PopGroup, popRetry.Timing, popRetry.RealTopic = "%RETRY%billing+orders", "billing", "", ""
	for name, c := range map[string]struct {
		copies  []trail.Message
		change  func(*inspect.Group)
		state   State
		because string
	}{
		"scheduled":   {[]trail.Message{waiting}, subscribeElsewhere, Scheduled, unsubscribed},
		"retry":       {[]trail.Message{arrived, retryWaits}, deleteGroup, Retrying, groupDeleted},
		"dead letter": {[]trail.Message{arrived, deadLetter}, deleteGroup, Dead, groupDeleted},
		"pop retry":   {[]trail.Message{arrived, popRetry}, subscribeElsewhere, Waiting, unsubscribed},
		// A push consumer reads its group's retry topic whatever else it subscribes to.
		"pull retry": {[]trail.Message{arrived, retryWaits}, subscribeElsewhere, Retrying, "parked"},
	} {
		g := billing(40, 0)
		g.Queues = append(g.Queues, inspect.GroupQueue{Topic: popRetry.Topic, Max: 8})
		c.change(&g)
		v := judge(c.copies[0], trail.Lifecycle{Messages: c.copies}, []inspect.Group{g}, 1_000)[0]
		if v.State != c.state || v.Because != c.because {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
