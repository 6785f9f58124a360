package flows

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of a sample.
const (
	// MaxScanned limits the messages whose keys are read. Of a range with more, only some periods are read.
	MaxScanned = 500_000
	maxTopics  = 1000 // the busiest, and those that the query names
	// The sample of a topic has up to perTopic messages, and fewer if those of all topics would exceed sampleSize.
	perTopic       = 4000
	maxSampled     = 24_000
	minPerTopic    = 100
	maxSampledKeys = 200_000
	sparser        = 4 // the ratio of one sampling rate to the next
	// maxFollowOn is how long after a past range its keys are followed.
	maxFollowOn = 24 * time.Hour
)

// A Source is the part of the trail that flows are derived from.
type Source interface {
	IDSource
	Coverage(ctx context.Context, fromMicros, toMicros int64) trail.Coverage
	Rates(ctx context.Context, fromMicros, toMicros, stepMicros int64, topic, group string) ([]trail.Rate, error)
}

// A Query selects the keys that entered a step in a time range.
type Query struct {
	FromMicros, ToMicros int64
	NowMicros            int64
	// Includes reports whether a topic may be used. nil means all.
	Includes func(topic string) bool
	// Traffic may hold the range's traffic, if the caller has already read it.
	Traffic *trail.Traffic
	// Known lists links that must be measurable even if the range no longer shows them.
	Known []*Link
	// Topic, if set, is the one that the user has asked about.
	Topic string

	readsAll bool                   // MaxScanned does not apply
	unproven map[changeBetween]bool // the changes of prefix that a first attempt has found to be coincidences
}

// A Period is a time range.
type Period struct {
	FromMicros int64 `json:"fromMicros"` // its start, in Unix microseconds
	ToMicros   int64 `json:"toMicros"`   // its end, in Unix microseconds
}

// A Survey holds a sample, and the links that it shows.
type Survey struct {
	Links    []*Link
	Coverage trail.Coverage
	// Periods lists the times that were read, and for which the trail is complete. They are in order.
	Periods []Period
	// Whole reports that no time was left out to save work.
	Whole bool
	// TopicsLeftOut counts the topics beyond the limit.
	TopicsLeftOut int

	q           Query
	endMicros   int64         // until when the keys are followed
	unread      trail.Offsets // the times outside Periods
	source      Source
	stored      map[string]uint64 // messages by topic
	oneIn       map[string]uint64 // by topic
	messages    []*seen           // oldest first
	undelivered []*seen           // the scheduled and half messages, with the topic that they are for
	familyOf    func(key string) family
	split       map[string]bool   // the topics whose tags are steps
	obstacle    map[string]string // by topic, why its keys may not lead anywhere
	indexes     map[indexKey]*index
	measured    map[*Link]*measurement

	excludesTopics bool // Query.Includes has rejected a topic with messages

	hasher      *trail.IDHasher // nil if business IDs are not indexed
	identities  []*identity
	distinctIDs map[string]*profile // by topic, the field that has the most different values
	shapes      shapes              // of the topics that are followed by business IDs

	forms forms
}

// seen is a sampled message.
type seen struct {
	trail.Message
	step     trail.FlowStep
	handlers []handling // nil unless they were read
	values   *carrier   // nil unless it is in the sample of business IDs
	onlyByID bool       // it is not in the sample of keys
	// redeliveredTo lists the consumer groups that have had a retry or a replay of it. It is read only if its key was slow.
	redeliveredTo []string
}

// sentMicros returns when the application sent the message. For a scheduled one, that is by the producer's clock.
func (m *seen) sentMicros() int64 {
	if m.Timing == trail.TimingFired && m.BornMicros > 0 {
		return min(m.BornMicros+time.Millisecond.Microseconds(), m.AppendedMicros)
	}
	return m.AppendedMicros
}

// Read takes a sample, and discovers its links.
func Read(ctx context.Context, source Source, q Query) (*Survey, error) {
	s, err := sample(ctx, source, q)
	if err != nil {
		return nil, err
	}
	s.chooseSteps()
	if err := s.discover(ctx); err != nil {
		return nil, err
	}
	// If unrelated values were taken for forms of each other, that may have distorted other links.
	if unproven := s.unusedChanges(); len(unproven) > 0 && q.unproven == nil {
		q.unproven = unproven
		return Read(ctx, source, q)
	}
	for _, l := range s.Links {
		s.setChanges(l)
	}
	return s, s.readRedeliveries(ctx, slices.Concat(s.Links, q.Known))
}

// followOnly makes the keys that a link expects its family. A sample of only its own topics may have formed other families.
func (s *Survey) followOnly(l *Link) {
	s.familyOf = func(key string) family {
		if strings.HasPrefix(key, l.KeyPrefix) {
			return family{prefix: l.KeyPrefix}
		}
		return family{}
	}
	clear(s.indexes)
}

// sample reads the sample of a range.
func sample(ctx context.Context, source Source, q Query) (*Survey, error) {
	q.ToMicros = min(q.ToMicros, q.NowMicros)
	end := min(q.NowMicros, q.ToMicros+min(q.ToMicros-q.FromMicros, maxFollowOn.Microseconds()))
	// Read the coverage first. Rows that are shipped after the sample was taken must not count as evidence for it.
	s := &Survey{q: q, source: source, Coverage: source.Coverage(ctx, q.FromMicros, end), obstacle: map[string]string{}, indexes: map[indexKey]*index{},
		hasher: source.IDHasher(), endMicros: end, measured: map[*Link]*measurement{}}
	if err := s.countStored(ctx, end); err != nil {
		return nil, err
	}
	windows, share := []Period{{q.FromMicros, end}}, s.plan()
	if s.Whole = share == 1; !s.Whole {
		step := max(time.Minute.Microseconds(), (q.ToMicros-q.FromMicros)/rateIntervals)
		rates, err := source.Rates(ctx, q.FromMicros, q.ToMicros, step, "", "")
		if err != nil {
			return nil, err
		}
		windows = windowsOf(Period{q.FromMicros, q.ToMicros}, share, rates, step)
	}
	if err := s.readSample(ctx, windows); err != nil {
		return nil, err
	}
	s.setPeriods(windows)
	return s, nil
}

// setPeriods records for which times the sample has every message: those of some windows, without the trail's gaps.
func (s *Survey) setPeriods(windows []Period) {
	gaps := followup.GapsIn(&s.Coverage)
	var read trail.Offsets
	for _, w := range windows {
		_, complete := gaps.Split(w.FromMicros, w.ToMicros)
		for _, part := range complete {
			s.Periods = append(s.Periods, Period{part.From, part.To})
			read.Add(part.From, part.To)
		}
	}
	_, s.unread = read.Split(0, math.MaxInt64)
}

// countStored counts the messages of each topic that may be used.
func (s *Survey) countStored(ctx context.Context, end int64) (err error) {
	if s.q.Traffic == nil {
		s.stored, err = s.source.CountStored(ctx, s.q.FromMicros, end)
	} else {
		s.stored = map[string]uint64{}
		for _, c := range s.q.Traffic.Sent {
			s.stored[c.Topic] += c.Count
		}
	}
	all := len(s.stored)
	maps.DeleteFunc(s.stored, func(topic string, _ uint64) bool { return s.q.Includes != nil && !s.q.Includes(topic) })
	s.excludesTopics = len(s.stored) < all
	return err
}

// plan sets the sampling rates, and returns the share of the messages that can be read.
func (s *Survey) plan() float64 {
	named := map[string]bool{s.q.Topic: true}
	for _, l := range s.q.Known {
		named[l.From.Topic], named[l.To.Topic] = true, true
	}
	topics := slices.SortedFunc(maps.Keys(s.stored), func(a, b string) int {
		return cmp.Or(order(named[b])-order(named[a]), cmp.Compare(s.stored[b], s.stored[a]), cmp.Compare(a, b))
	})
	s.TopicsLeftOut, topics = max(0, len(topics)-maxTopics), topics[:min(len(topics), maxTopics)]
	var total uint64
	for _, topic := range topics {
		total += s.stored[topic]
	}
	share := min(1, MaxScanned/float64(total))
	if s.q.readsAll {
		share = 1
	}
	s.oneIn = samplingRates(topics, func(topic string) float64 { return share * float64(s.stored[topic]) })
	return share
}

// sampleSize returns the number of messages to sample from some topics together.
func sampleSize(topics int) int { return max(maxSampled, minPerTopic*topics) }

// samplingRates thins out the largest samples until all fit their limits.
func samplingRates(topics []string, messages func(topic string) float64) map[string]uint64 {
	oneIn := map[string]uint64{}
	for _, topic := range topics {
		oneIn[topic] = 1
	}
	size := func(topic string) float64 { return messages(topic) / float64(oneIn[topic]) }
	for len(topics) > 0 {
		var total float64
		for _, topic := range topics {
			total += size(topic)
		}
		largest := slices.MaxFunc(topics, func(a, b string) int { return cmp.Compare(size(a), size(b)) })
		if total <= float64(sampleSize(len(topics))) && size(largest) <= perTopic {
			break
		}
		oneIn[largest] *= sparser
	}
	return oneIn
}

// rateIntervals is the number of intervals in which a range's messages are counted, to place the periods that are read.
const rateIntervals = 240

// windowsOf returns periods that have a share of a range's messages. The last has half of those, so that slow steps can be seen too.
func windowsOf(whole Period, share float64, rates []trail.Rate, step int64) (windows []Period) {
	rates = slices.DeleteFunc(rates, func(r trail.Rate) bool { return r.Step != trail.StepStore || r.Count == 0 })
	var total float64
	for _, r := range rates {
		total += float64(r.Count)
	}
	// timeOf returns when a share of the messages had been stored.
	timeOf := func(share float64) int64 {
		rest := share * total
		for _, r := range rates {
			if rest < float64(r.Count) {
				from, to := max(r.AtMicros, whole.FromMicros), min(r.AtMicros+step, whole.ToMicros)
				return from + int64(float64(to-from)*rest/float64(r.Count))
			}
			rest -= float64(r.Count)
		}
		return whole.ToMicros
	}
	const earlier = 3
	last := 1 - share/2
	for i := range earlier {
		from := float64(i) * last / earlier
		windows = append(windows, Period{timeOf(from), timeOf(from + share/2/earlier)})
	}
	return append(windows, Period{timeOf(last), whole.ToMicros})
}

var errSampleFull = errors.New("the sample is full")

// readSample reads the messages of some periods. If a period has far more than the plan assumed, it samples more sparsely.
func (s *Survey) readSample(ctx context.Context, windows []Period) error {
	for tries := 1; ; tries++ {
		err := s.tryToRead(ctx, windows)
		if !errors.Is(err, errSampleFull) {
			return err
		}
		if tries == 4 {
			return trail.ErrTooLarge
		}
		for topic := range s.oneIn {
			s.oneIn[topic] *= sparser
		}
	}
}

func (s *Survey) tryToRead(ctx context.Context, windows []Period) error {
	known, repeats, keys := map[copyOf]bool{}, map[copyOf]int{}, 0
	s.messages, s.undelivered, s.identities, s.distinctIDs, s.shapes = nil, nil, nil, map[string]*profile{}, shapes{}
	for _, w := range windows {
		err := s.source.SampleKeys(ctx, w.FromMicros, w.ToMicros, s.oneIn, func(m *trail.Message) error {
			if len(m.Keys) > maxKeysOfCase { // a batch
				oneIn := s.oneIn[m.Destination()]
				m.Keys = slices.Clone(slices.DeleteFunc(m.Keys, func(key string) bool { return trail.SampleHash(key)%max(oneIn, 1) != 0 }))
			}
			keys += len(m.Keys)
			if keys > maxSampledKeys || len(s.messages)+len(s.undelivered) == 3*sampleSize(len(s.oneIn)) {
				return errSampleFull
			}
			if m.Hidden() {
				hidden := undeliveredOf(m)
				hidden.Keys, hidden.TraceIn = m.Keys, m.TraceIn
				s.undelivered = append(s.undelivered, hidden)
				return nil
			}
			copied, key := copyOf{m.Topic, m.Tag, m.ID}, copyOf{m.Topic, m.Tag, m.TraceIn + joinKeys(m.Keys)}
			repeats[key]++
			if known[copied] || repeats[key] > maxRepeats {
				return nil
			}
			known[copied], s.messages = true, append(s.messages, &seen{Message: *m})
			return nil
		})
		if err != nil {
			return err
		}
	}
	s.sortMessages()
	s.familyOf = s.families()
	s.forms = forms{}
	if err := s.readIDs(ctx, windows); err != nil {
		return err
	}
	s.findFormsOfKeys()
	return nil
}

func (s *Survey) sortMessages() {
	slices.SortFunc(s.messages, func(a, b *seen) int {
		return cmp.Or(cmp.Compare(a.AppendedMicros, b.AppendedMicros), cmp.Compare(a.Position, b.Position), cmp.Compare(a.Broker, b.Broker))
	})
}
