package service

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/priority"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// putPriorityTopic creates or updates the priority topic "alarms" with the given number of queues.
func putPriorityTopic(t testing.TB, s *Service, queues int32) {
	t.Helper()
	topic := catalog.NewTopic("alarms", queues)
	topic.Attributes = map[string]string{catalog.MessageType: catalog.TypePriority}
	if err := s.Admin.PutTopic(context.Background(), topic); err != nil {
		t.Fatal(err)
	}
}

// sendPriorities sends one message for each priority, with the priority as its body.
func sendPriorities(t testing.TB, s *Service, c *core.Client, priorities ...int) {
	t.Helper()
	for _, n := range priorities {
		ok(t, send(t, s, c, headerWith("alarms", "a", message.PropPriority, strconv.Itoa(n)), strconv.Itoa(n)))
	}
}

// popAll pops one message at a time until none is left, and returns the bodies.
func popAll(t testing.TB, s *Service, c *core.Client, change ...func(*pop.Request)) (bodies []string) {
	t.Helper()
	for {
		r := popOnce(s, popRequest(c, 1, append([]func(*pop.Request){forGroup("g", "alarms")}, change...)...))
		if r.Code != core.CodeSuccess {
			return bodies
		}
		for _, v := range parseAll(r.Body) {
			bodies = append(bodies, string(v.Body()))
		}
		r.Release()
	}
}

// In a topic of any type, a message's priority selects its queue, capped at the last one. The priority is ignored if
// it is not a non-negative 32-bit number, or if the message is ordered or delayed.
func TestPrioritySelectsQueue(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	putPriorityTopic(t, s, 4)
	for _, row := range []struct {
		props []string
		queue int32
		kept  string // the priority that consumers see
	}{
		{[]string{"0"}, 0, "0"}, {[]string{"2"}, 2, "2"}, {[]string{"4"}, 3, "4"}, {[]string{"2147483647"}, 3,
			"2147483647"},
		{[]string{"-1"}, 1, "-1"}, {[]string{"2147483648"}, 1, "2147483648"}, {[]string{"high"}, 1, "high"},
		{[]string{"3", message.PropShardingKey, "order-1"}, 1, ""}, {[]string{"3", message.PropDelay, "0"}, 1, ""},
		{[]string{"3", message.PropTimerDeliverMillis, "5"}, 1, ""},
	} {
		for _, topic := range []string{"alarms", "orders"} {
			h := headerWith(topic, "a", append([]string{message.PropPriority}, row.props...)...)
			h.QueueID = 1
			r := ok(t, send(t, s, c, h, "x"))
			if r.QueueID != row.queue {
				t.Errorf("%v in %s: queue %d, want %d", row.props, topic, r.QueueID, row.queue)
			}
			v, err := s.store.MessageAt(r.Position)
			if err != nil || prop(v, message.PropPriority) != row.kept || v.QueueID() != row.queue {
				t.Errorf("%v in %s is stored as priority %q in queue %d: %v", row.props, topic,
					prop(v, message.PropPriority), v.QueueID(), err)
			}
		}
	}
	r := ok(t, send(t, s, c, headerWith("alarms", "a", message.PropPriority, "3", message.PropDelay, "18"), "later"))
	if r.Due == 0 || r.QueueID != 0 {
		t.Errorf("delayed message: %+v", r)
	}
}

func TestHigherPrioritiesAreDeliveredFirst(t *testing.T) {
	for name, row := range map[string]struct {
		settings priority.Settings
		want     []string
	}{
		"by default":                {want: []string{"3", "7", "2", "2", "1", "0"}},
		"with 0 as the highest one": {priority.Settings{ZeroFirst: true}, []string{"0", "1", "2", "2", "3", "7"}},
	} {
		s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.Priorities = row.settings })
		c := core.NewClient(addr, "remoting")
		putPriorityTopic(t, s, 4)
		sendPriorities(t, s, c, 2, 0, 3, 1, 7, 2)
		if got := popAll(t, s, c); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v", name, got)
		}
		all := popSome(t, s, popRequest(c, 32, forGroup("h", "alarms")))
		if got := bodiesOf(all); !slices.Equal(got, row.want) {
			t.Errorf("%s, all at once: %v", name, got)
		}
		s.Close()
	}
}

// With a priority factor of 0, a group's pops ignore priorities and start at a random queue.
func TestGroupCanIgnorePriorities(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	putPriorityTopic(t, s, 4)
	g := catalog.NewGroup("g")
	g.Attributes = map[string]string{priority.FactorAttribute: "0"}
	if err := s.Admin.PutGroup(context.Background(), g); err != nil {
		t.Fatal(err)
	}
	firsts := map[string]bool{}
	for range 64 { // fails by chance in one of 4^63 runs
		sendPriorities(t, s, c, 0, 1, 2, 3)
		got := popAll(t, s, c)
		if len(got) != 4 {
			t.Fatal(got)
		}
		firsts[got[0]] = true
	}
	if len(firsts) < 2 {
		t.Errorf("always %v first", firsts)
	}
}

// Priorities also hold for concurrent pops: a message is delivered only when at most one batch remains in each queue
// of higher priority.
func TestPrioritiesWithConcurrentPops(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	putPriorityTopic(t, s, 4)
	const each, clients, batch = 400, 8, 5
	var all []int
	for n := range 4 * each {
		all = append(all, n%4)
	}
	sendPriorities(t, s, c, all...)
	var mu sync.Mutex
	seen := map[int32]int{}
	var workers sync.WaitGroup
	for range clients {
		workers.Go(func() {
			for {
				r := popOnce(s, popRequest(c, batch, forGroup("g", "alarms"), longPoll(300)))
				if r.Code != core.CodeSuccess {
					return
				}
				lowest := int32(4)
				mu.Lock()
				for _, v := range parseAll(r.Body) {
					seen[v.QueueID()]++
					lowest = min(lowest, v.QueueID())
				}
				mu.Unlock()
				r.Release()
				for above := lowest + 1; above < 4; above++ {
					at := s.Shard().PopPosition(delivery.Key{Group: "g", Topic: "alarms", QueueID: above}).Offset
					if at < each-batch {
						t.Errorf("priority %d was delivered while %d messages of priority %d waited", lowest, each-at,
							above)
					}
				}
			}
		})
	}
	workers.Wait()
	for id := range int32(4) {
		if seen[id] != each {
			t.Errorf("%d of %d messages of priority %d", seen[id], each, id)
		}
	}
}

// waitForRetries waits until the retry topic of "alarms" and group g holds n messages.
func waitForRetries(t *testing.T, s *Service, n int64) {
	t.Helper()
	testenv.Eventually(t, "the messages reach the retry topic", func() bool {
		e, ok := s.Inspect.Topic(pop.RetryTopic("alarms", "g"))
		return ok && e.Messages == n
	})
}

func TestPriorityRetryOrder(t *testing.T) {
	for name, row := range map[string]struct {
		settings priority.Settings
		want     []string
		queues   int32
	}{
		"last, in arrival order": {want: []string{"3", "0", "1", "2", "9"}, queues: 1},
		"first": {priority.Settings{RetriesFirst: 100}, []string{"1", "2", "9", "3",
			"0"}, 1},
		"last, by priority": {priority.Settings{SeparateRetries: true}, []string{"3", "0", "9",
			"2", "1"}, 4},
		"first, by priority": {priority.Settings{RetriesFirst: 100, SeparateRetries: true},
			[]string{"9", "2", "1", "3", "0"}, 4},
		"last, 0 first": {priority.Settings{ZeroFirst: true, SeparateRetries: true},
			[]string{"0", "3", "1", "2", "9"}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.Priorities = row.settings })
			defer s.Close()
			c := core.NewClient(addr, "remoting")
			putPriorityTopic(t, s, 4)
			sendPriorities(t, s, c, 1, 2, 9)
			got := popSome(t, s, popRequest(c, 32, forGroup("g", "alarms")))
			slices.SortFunc(got, func(a, b received) int { return strings.Compare(a.body(), b.body()) })
			for i, g := range got { // so that the retries are stored in this order
				g.topic = "alarms"
				if _, err := changeOne(s, &pop.ChangeRequest{AckRequest: *g.ack(c), InvisibleMillis: 1}); err != nil {
					t.Fatal(err)
				}
				waitForRetries(t, s, int64(i+1))
			}
			sendPriorities(t, s, c, 0, 3)
			if got := popAll(t, s, c); !slices.Equal(got, row.want) {
				t.Errorf("%v", got)
			}
			if e, _ := s.Admin.Topic(pop.RetryTopic("alarms", "g")); e.ReadQueues != row.queues {
				t.Errorf("the retry topic has %d queues", e.ReadQueues)
			}
		})
	}
}

// The retry topic gains queues when its topic does, but never loses any.
func TestRetryTopicGainsQueues(t *testing.T) {
	synctest.Test(t, testRetryTopicGainsQueues)
}

func testRetryTopicGainsQueues(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.Priorities.SeparateRetries = true })
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	stored := int64(0)
	for _, row := range [][2]int32{{2, 2}, {5, 5}, {1, 5}} {
		putPriorityTopic(t, s, row[0])
		sendPriorities(t, s, c, 9)
		popSome(t, s, popRequest(c, 1, forGroup("g", "alarms"), invisible(1)))
		stored++
		waitForRetries(t, s, stored)
		if e, _ := s.Admin.Topic(pop.RetryTopic("alarms", "g")); e.ReadQueues != row[1] || e.WriteQueues != row[1] {
			t.Errorf("with %d queues: %+v", row[0], e)
		}
	}
	got := popAll(t, s, c)
	if want := []string{"9", "9", "9"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want all three retries", got)
	}
}

// A long-polling pop is woken by a message of any priority.
func TestPopsWaitForAnyPriority(t *testing.T) {
	synctest.Test(t, testPopsWaitForAnyPriority)
}

func testPopsWaitForAnyPriority(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	putPriorityTopic(t, s, 3)
	for n := range 3 {
		got := make(chan *pop.Result, 1)
		s.Pop.Receive(popRequest(c, 1, forGroup("g", "alarms"), longPoll(20_000)), func(r *pop.Result) { got <- r })
		testenv.Eventually(t, "the pop is waiting", func() bool { return s.Pop.PendingPolls() == 1 })
		sendPriorities(t, s, c, n)
		select {
		case r := <-got:
			if all := parseAll(r.Body); len(all) != 1 || string(all[0].Body()) != fmt.Sprint(n) {
				t.Errorf("priority %d: %+v", n, r)
			}
		case <-time.After(10 * time.Second):
			t.Fatalf("priority %d did not wake the pop", n)
		}
	}
}

// Inspection reports a topic's priority order, and since when each queue has had undelivered messages.
func TestInspectionReportsPriorities(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	putPriorityTopic(t, s, 3)
	start := time.Now().UnixMilli()
	sendPriorities(t, s, c, 0, 2)
	popExpect(t, s, popRequest(c, 1, forGroup("g", "alarms")), "2")
	if e, _ := s.Inspect.Topic("alarms"); e.Priorities != "highest-first" {
		t.Errorf("order %q", e.Priorities)
	}
	g, _ := s.Inspect.Group("g")
	for _, q := range g.Queues {
		if waits := q.QueueID == 0; q.Topic == "alarms" && waits != (q.ReadySince >= start) {
			t.Errorf("queue %d: %+v", q.QueueID, q)
		}
	}
}
