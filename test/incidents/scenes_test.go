//go:build integration && exhaustive

package incidents

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

// A scene is a fault with a dedicated topic and consumer group, both named after it.
type scene struct {
	name string
	code string // of the finding that it must produce
	// parts holds the settings of its consumers and of its producer, as in fault.parts. They run on the Go client unless java is set.
	parts []string
	java  bool
	topic string // flags of `contrail topic create`
	// start runs first, and then runs at the time of the fault. Both may be nil, and neither may block for long.
	start, then func(*set)

	cause string // if not empty, the code of the finding's cause
	// notifiesWithin, if not 0, is how soon an alert must fire. It counts from the fault, or from the start if there is no then.
	notifiesWithin time.Duration
	harmless       bool // no finding may be more than a warning
}

var scenes = []scene{
	{name: "gone", code: "no-consumers", parts: []string{"every=500"}, start: func(s *set) { s.leave = s.consume("a") }, then: (*set).stop},
	{name: "app-gone", code: "application-down", notifiesWithin: 2 * time.Minute, parts: []string{"every=15000"}, then: (*set).stop,
		start: func(s *set) { // its groups are too quiet to have a history
			s.leave = s.cast(s.consumer("a", ""), fmt.Sprintf("consume topic=%s group=%[1]s-too instance=%[1]s-a", s.name))
		}},
	{name: "all-hung", code: "group-hung", parts: []string{"takes=20 then.takes=3600000", "every=500"}},
	{name: "one-hung", code: "consumer-hung", parts: []string{"takes=20", "takes=20 then.takes=3600000", "every=200"}},
	{name: "never-done", code: "not-acknowledging", parts: []string{"takes=3600000", "every=1000"}},
	{name: "blocked", code: "message-blocks-queue", java: true, parts: []string{"takes=20 then.blocks=yes", "every=200"}},
	{name: "stuck", code: "queue-stuck", parts: []string{"takes=20 then.blocks=yes", "every=200"}},
	{name: "one-slow", code: "consumer-slow", parts: []string{"takes=20", "takes=20 then.takes=3000", "every=100"}},
	{name: "all-slow", code: "group-slow", parts: []string{"takes=20 then.takes=3000", "takes=20 then.takes=3000", "every=100"}},
	{name: "flood", code: "overloaded", parts: []string{"takes=100 threads=1", "every=200 then.every=20"}},
	{name: "hot", code: "hot-queue", parts: []string{"takes=200 threads=1", "takes=200 threads=1", "every=100 hot=8"}},
	{name: "shrunk", code: "consumers-missing", parts: []string{"takes=400 threads=1", "every=200"}, then: (*set).stop,
		start: func(s *set) {
			s.leave = s.cast(s.consumer("a", "takes=400 threads=1"), s.consumer("b", "takes=400 threads=1"))
		}},
	{name: "too-few", code: "falling-behind", parts: []string{"takes=400 threads=1", "every=180"}},
	{name: "backfill", code: "backlog-old", parts: []string{"takes=500 threads=1"}, start: func(s *set) { s.done("produce", "topic=backfill", "count=400") }},
	{name: "one-failing", code: "consumer-failing", parts: []string{"takes=5", "takes=5 then.fail=key", "every=200"}},
	{name: "born-failing", code: "retry-storm", parts: []string{"fail=key", "every=1000"}, notifiesWithin: 2 * time.Minute},
	{name: "no-acks", code: "acks-too-late", notifiesWithin: 2 * time.Minute, start: func(s *set) {
		s.receiveSimply()
		s.every(time.Second, func(p *sender) { p.send("blocked.0") })
	}},
	{name: "dead", code: "dead-lettered", parts: []string{"fail=key retries=1", "every=1000"}},
	{name: "healed", code: "retries-waiting", parts: []string{"fail=key level=10 then.fail=nothing", "every=500"}},
	{name: "wrong-tag", code: "filtered-out", parts: []string{"tags=paid", "every=500 tag=PAID"}},
	{name: "skipped", code: "messages-skipped", cause: "change-offsets-reset", notifiesWithin: 30 * time.Second, start: (*set).readOnce,
		then: func(s *set) {
			s.done("produce", "topic=skipped", "count=5")
			s.contrail("group", "reset-offset", s.name, "--topic", s.name, "--to", "latest", "--yes")
		}},
	{name: "expired", code: "messages-expired", cause: "topic-retention-shortened", parts: []string{"every=1000"}, start: func(s *set) {
		s.readOnce()
		s.contrail("topic", "set", s.name, "--keep-for", "1m", "--force")
	}},
	{name: "dropped", code: "topic-unsubscribed", parts: []string{"every=500"}, start: func(s *set) { s.leave = s.consume("a") },
		then: func(s *set) {
			s.stop()
			s.consume("b topic=" + quietTopic)
		}},
	{name: "refused", code: "consumers-refused", parts: []string{"takes=5", "every=500"},
		then: func(s *set) { s.contrail("topic", "set", s.name, "--permission", "write-only") }},
	{name: "restless", code: "consumer-restarting", parts: []string{"every=500"}, start: func(s *set) {
		s.steps = append(s.steps, func() {
			s.stop()
			s.leave = s.consume("a")
		})
	}},
	{name: "disabled", code: "consuming-disabled", parts: []string{"takes=5", "every=500"}, then: (*set).disableConsuming},
	{name: "paused", code: "group-paused", parts: []string{"takes=5", "every=500"}, then: (*set).pause},
	{name: "forgotten", code: "paused-too-long", topic: "--keep-for 1h", parts: []string{"takes=5", "every=500"}, then: (*set).pause},
	{name: "limited", code: "rate-limited", parts: []string{"takes=5", "every=200"},
		then: func(s *set) { s.contrail("group", "limit", s.name, "1") }},
	{name: "mixed", code: "subscriptions-differ", parts: []string{"tags=a", "tags=b", "every=500 tag=a"}},
	{name: "one-key", code: "look-ahead-full", topic: "--type fifo --queues 1", start: (*set).fillLookAhead},
	// The locks of a killed consumer must expire before its successor can start.
	{name: "handover", code: "queue-unread", cause: "awaits-locks", harmless: true, parts: []string{"every=500"},
		start: func(s *set) { s.leave = s.consume("a orderly=yes") },
		then: func(s *set) {
			s.stop()
			s.consume("b orderly=yes")
		}},
	// The Go client does not release the locks of the queues that it gives up.
	{name: "scale-out", harmless: true, parts: []string{"orderly=yes", "every=500"}, then: func(s *set) { s.consume("b orderly=yes") }},

	{name: "read-only", code: "sends-rejected", start: func(s *set) { s.every(time.Second/2, func(p *sender) { p.send("k") }) },
		then: func(s *set) { s.contrail("topic", "set", s.name, "--permission", "read-only") }},
	{name: "stops", code: "traffic-stopped", parts: []string{"every=200 then.every=3600000"}},
	{name: "drops", code: "traffic-dropped", parts: []string{"every=200 then.every=2000"}},
	{name: "surges", code: "traffic-surged", parts: []string{"every=500 then.every=100"}},
	{name: "grows", code: "size-changed", parts: []string{"every=500 bytes=100 then.bytes=3000"}},
	{name: "seconds", code: "delay-changed", cause: "wrong-time-unit", topic: "--type delay", notifiesWithin: 40 * time.Second,
		then: func(s *set) {
			s.every(time.Second, func(p *sender) { p.send("k", "TIMER_DELIVER_MS", strconv.FormatInt(time.Now().Unix()+60, 10)) })
		}},
	{name: "rollbacks", code: "transactions-rolled-back", topic: "--type transaction", start: func(s *set) {
		s.every(time.Second/2, func(p *sender) { p.decide(p.begin(), rollback) })
	}},
	{name: "orphans", code: "transactions-undecided", cause: "no-producer", topic: "--type transaction", start: func(s *set) {
		s.every(time.Second, func(p *sender) { p.begin() })
	}},
	// The transactions stay open, and forbid the checks that would explain it.
	{name: "never-decided", code: "work-stopped", topic: "--type transaction", start: func(s *set) {
		s.every(time.Second/2, func(p *sender) {
			if half := p.begin("CHECK_IMMUNITY_TIME_IN_SECONDS", "600"); time.Now().Before(s.faultAt) {
				p.decide(half, commit)
			}
		})
	}},
	{name: "same-key", code: "identity-reused", topic: "--dedup-window 5m --dedup-by KEYS", notifiesWithin: 40 * time.Second,
		then: func(s *set) { s.cast(fmt.Sprintf("produce count=0 every=200 hot=10 topic=%s instance=%[1]s", s.name)) }},
	{name: "over-quota", code: "quota-exceeded", parts: []string{"every=200"},
		then: func(s *set) { s.contrail("quota", "set", "1", "--topic", s.name, "--report-only") }},
}

// quietTopic has no messages.
const quietTopic = "quiet"

// A set is the stage of one scene.
type set struct {
	*stage
	name    string
	faultAt time.Time
	leave   func()   // kills the consumers that the scene has started for that purpose
	steps   []func() // run every stepEvery
}

const stepEvery = 20 * time.Second

func (s *set) consumer(instance, settings string) string {
	return fmt.Sprintf("consume topic=%s group=%[1]s instance=%[1]s-%s %s", s.name, instance, settings)
}

// consume starts a consumer in a separate process. settings starts with the name of its instance.
func (s *set) consume(settings string) (kill func()) {
	instance, rest, _ := strings.Cut(settings, " ")
	return s.cast(s.consumer(instance, rest))
}

func (s *set) stop() {
	if s.leave != nil {
		s.leave()
	}
}

// readOnce gives the group offsets in the topic, and leaves it offline.
func (s *set) readOnce() {
	s.done("produce", "topic="+s.name, "count=4")
	s.contrail("consume", s.name, "--group", s.name)
}

func (s *set) pause() { s.contrail("group", "pause", s.name, "--reason", "test") }

// receiveSimply starts a gRPC consumer that never acknowledges the messages with the key blocked.0.
func (s *set) receiveSimply() {
	harness.StartClient(s.t, harness.GoClient(s.t, "keyed"), "grpc", "simple", s.GRPC, s.name, s.name)
}
