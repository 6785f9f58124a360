package compare

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Attribute names. A user property is named by PropertyPrefix followed by its name.
const (
	Topic           = "topic"
	Tag             = "tag"
	Key             = "key"
	Queue           = "queue" // broker group/topic/queue ID
	Broker          = "broker"
	Group           = "group"
	Client          = "client" // the consumer of the first delivery
	ClientVersion   = "clientVersion"
	ClientHost      = "clientHost"
	Producer        = "producer"
	ProducerGroup   = "producerGroup"
	ProducerVersion = "producerVersion"
	ProducerHost    = "producerHost"
	Type            = "type"
	Size            = "size" // of the stored body
	Attempts        = "attempts"
	Application     = "application"  // the service and version that a handler has reported
	HandlerError    = "handlerError" // the type and place of the error that it has reported
	SlowestCall     = "slowestCall"
	Time            = "time" // start of the message's time bucket, in Unix microseconds

	PropertyPrefix = "property:"
)

// Limits on user-defined attributes.
const (
	maxValueBytes = 200
	maxProperties = 50 // the most frequent names are kept
)

// FactOf returns the attributes of a message that the trail records. width is the size of a time bucket in
// microseconds, or 0 to omit the Time attribute.
func FactOf(m *Consumed, width int64) Fact {
	x := m.Message
	f := Fact{ID: x.ID}
	add := func(name, value string) { f.Attributes = append(f.Attributes, Attribute{name, clip(value)}) }
	known := func(name, value string) {
		if value != "" {
			add(name, value)
		}
	}
	known(Topic, x.UserTopic())
	add(Tag, x.Tag)
	for _, k := range x.Keys {
		add(Key, k)
	}
	if len(x.Keys) == 0 {
		add(Key, "")
	}
	if x.Owner() == "" { // the queue of a retry or dead letter does not show its origin
		add(Queue, x.Broker+"/"+x.Topic+"/"+strconv.Itoa(int(x.QueueID)))
		add(Type, x.Type)
	}
	known(Broker, x.Broker)
	known(Group, m.Group)
	known(Client, m.ClientID)
	known(ClientVersion, strings.TrimSpace(m.ClientLanguage+" "+m.ClientVersion))
	known(ClientHost, host(m.Addr))
	known(Producer, x.ProducerClient)
	known(ProducerGroup, x.ProducerGroup)
	known(ProducerVersion, strings.TrimSpace(x.Language+" "+x.Version))
	known(ProducerHost, host(x.ProducerAddr))
	add(Size, sizeClass(x.BodyBytes))
	add(Attempts, strconv.Itoa(int(x.ReconsumeTimes)+1))
	if width > 0 {
		add(Time, strconv.FormatInt(x.AppendedMicros/width*width, 10))
	}
	return f
}

// AddReports adds what a group's handler has reported about the message: its latest attempt with an error, or else its latest.
func (f *Fact) AddReports(all []trail.Attempt, group string) {
	var chosen *trail.Attempt
	for i := range all {
		if a := &all[i]; group != "" && a.Group() == group && (chosen == nil || len(a.Errors) > 0 || len(chosen.Errors) == 0) {
			chosen = a
		}
	}
	if chosen == nil {
		return
	}
	failure := ""
	if len(chosen.Errors) > 0 {
		e := chosen.Errors[0]
		if e.Type != "" { // messages differ between occurrences
			e.Message = ""
		}
		failure = strings.TrimSuffix(e.Title()+" ("+e.Place+")", " ()")
	}
	f.Attributes = append(f.Attributes, Attribute{Application, clip(chosen.Application())}, Attribute{HandlerError, clip(failure)},
		Attribute{SlowestCall, clip(chosen.Call)})
}

// host strips the port, which differs for each connection.
func host(addr string) string {
	if h, _, err := net.SplitHostPort(addr); err == nil {
		return h
	}
	return addr
}

// sizeClass returns the range between powers of four that contains a size.
func sizeClass(bytes uint32) string {
	const least, kib, mib = 256, 1 << 10, 1 << 20
	if bytes < least {
		return "below 256 B"
	}
	from := uint64(least)
	for uint64(bytes) >= 4*from {
		from *= 4
	}
	text := func(n uint64) string {
		switch {
		case n >= mib:
			return strconv.FormatUint(n/mib, 10) + " MiB"
		case n >= kib:
			return strconv.FormatUint(n/kib, 10) + " KiB"
		}
		return strconv.FormatUint(n, 10) + " B"
	}
	return text(from) + " to " + text(4*from)
}

// AddProperties adds user properties to facts. read[s][i] holds the properties of sides[s][i], if that message was
// read. A property that such a message lacks is recorded as absent.
func AddProperties(sides [][]Fact, read []map[int]map[string]string) {
	uses := map[string]int{}
	for _, side := range read {
		for _, all := range side {
			for name := range all {
				if !message.Reserved[name] {
					uses[name]++
				}
			}
		}
	}
	names := slices.SortedFunc(maps.Keys(uses), func(a, b string) int {
		return cmp.Or(cmp.Compare(uses[b], uses[a]), cmp.Compare(a, b))
	})
	names = names[:min(len(names), maxProperties)]
	for s, side := range read {
		for i, all := range side {
			f := &sides[s][i]
			for _, name := range names {
				f.Attributes = append(f.Attributes, Attribute{PropertyPrefix + clip(name), clip(all[name])})
			}
		}
	}
}

func clip(text string) string {
	if len(text) > maxValueBytes {
		text = text[:maxValueBytes] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// Without removes attributes from facts in place. Callers remove those that selected the messages, which explain
// nothing.
func Without(facts []Fact, names ...string) []Fact {
	for i := range facts {
		facts[i].Attributes = slices.DeleteFunc(facts[i].Attributes,
			func(a Attribute) bool { return slices.Contains(names, a.Name) })
	}
	return facts
}
