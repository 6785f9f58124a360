package sender

import (
	"cmp"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A Producer is the client that has sent a message.
type Producer struct {
	Client
	Group string // empty if it is unknown, or if the client has none
}

// ProducerOf returns the producer of a message. The copy of a scheduled message that becomes due has none.
func ProducerOf(m *trail.Message) Producer {
	p := Producer{ClientOf(m.ProducerClient, m.ProducerAddr), m.ProducerGroup}
	if p.Group == m.Destination() && p.isGRPC() { // the topic is recorded in place of a group
		p.Group = ""
	}
	return p
}

// Producers has the producer groups that have been seen in each process.
type Producers map[string]map[string]bool

// Add records a producer.
func (all Producers) Add(p Producer) {
	process := cmp.Or(p.Process(), p.id)
	if process == "" || p.Group == "" {
		return
	}
	if all[process] == nil {
		all[process] = map[string]bool{}
	}
	all[process][p.Group] = true
}

// areSeveralIn reports whether a client's process has more than one producer group.
func (all Producers) areSeveralIn(c Client) bool { return len(all[cmp.Or(c.Process(), c.id)]) > 1 }

// A Send is a message whose sender is wanted, with the deliveries of the earlier messages that have its key or trace.
type Send struct {
	Producer   Producer
	AtMicros   int64 // when the producer sent it
	IsDeferred bool  // it is a scheduled or transactional message
	Deliveries []Delivery
}

// A Reader is a consumer group as the receiver of an earlier message.
type Reader struct {
	Group   string
	Message int // distinguishes the earlier messages, if the caller has several
}

// A Delivery is the time for which one consumer had an earlier message.
type Delivery struct {
	Reader
	Consumer             Client
	Origin               Producer // of the earlier message
	FromMicros, ToMicros int64    // ToMicros is 0 if the delivery has no outcome
	SharesTrace          bool     // both messages have the same trace ID
	HasSpan              bool     // the handler has reported the span in which the later message was sent
}

const (
	// A handler may send asynchronously, just after it has acknowledged. A delivery is recorded just after it has left.
	asyncSlack    = 100 * time.Millisecond
	deliverySlack = 500 * time.Microsecond
	// A consumer that never acknowledges, as in broadcasting, is taken to hold a message this long.
	assumedHold = time.Second
)

func (d *Delivery) precedes(s *Send) bool {
	return d.FromMicros-deliverySlack.Microseconds() <= s.AtMicros
}

// lastsUntil reports whether the consumer still had the message at the time of a send.
func (d *Delivery) lastsUntil(s *Send) bool {
	if d.ToMicros == 0 {
		return s.AtMicros <= d.FromMicros+assumedHold.Microseconds()
	}
	return s.AtMicros <= d.ToMicros+asyncSlack.Microseconds()
}

// signs is a set of observations about a delivery and a later send.
type signs uint

const (
	received       signs = 1 << iota // the consumer got the earlier message before the send
	held                             // and had not acknowledged it long before
	hasSpan                          // see Delivery.HasSpan
	sharesTrace                      // see Delivery.SharesTrace
	isClient                         // the producer has the consumer's client ID
	onHost                           // it runs on the consumer's host, and may be its process
	notApart                         // it is not known to run in another process
	isNamed                          // its group is named after the consumer group, and is not the earlier producer's too
	hasOwnGroup                      // its process has other producer groups, so a name means more than the application
	deferred                         // the send is scheduled or transactional, or its producer is unknown
	originFits                       // it is the earlier message's producer, or runs in that process
	originMayFit                     // nothing shows that it does not
	signsAfterLast                   // not a sign
)

// signsOf returns no signs for a delivery that came after the send.
func signsOf(s *Send, d *Delivery, producers Producers) (all signs) {
	if !d.precedes(s) {
		return 0
	}
	p, origin := s.Producer, d.Origin
	toConsumer, toOrigin := relate(p.Client, d.Consumer), relate(p.Client, origin.Client)
	sharesGroup := p.Group != "" && p.Group == origin.Group
	sharesMachine := toOrigin == sameHost || p.machine != "" && p.machine == origin.machine
	add := func(sign signs, applies bool) {
		if applies {
			all |= sign
		}
	}
	add(received, true)
	add(held, d.lastsUntil(s))
	add(hasSpan, d.HasSpan)
	add(sharesTrace, d.SharesTrace)
	add(isClient, toConsumer == sameClient)
	add(onHost, toConsumer >= sameHost)
	add(notApart, toConsumer != apart)
	add(isNamed, !sharesGroup && namedAlike(d.Group, p.Group))
	add(hasOwnGroup, producers.areSeveralIn(p.Client))
	add(deferred, s.IsDeferred || p.id == "")
	add(originFits, toOrigin >= sameProcess)
	add(originMayFit, toOrigin >= sameProcess || toOrigin != apart && (sharesGroup || sharesMachine || origin.id == ""))
	return all
}
