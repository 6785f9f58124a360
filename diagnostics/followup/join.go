package followup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Lead is how long before a range a follow-up is still found. A message that is sent twice can come after its follow-up.
const Lead = time.Hour

// Limits of a join.
const (
	// valuesAtOnce limits the earlier step's values that are read together. With their messages, they take about 50 MB.
	valuesAtOnce = 200_000
	// filteredAtOnce replaces that limit for the messages among which the store names the suspects. It holds as many later keys.
	filteredAtOnce = 1_000_000
	// maxSightings limits the times that are kept of the later steps' values, at 8 bytes each. Only reused keys have many.
	maxSightings = 4_000_000
	// maxListed limits the keys for which the store is asked to search.
	maxListed = 10_000
)

var (
	// ErrNeverFollowed means that no message at all has had a follow-up, so that it is probably the wrong one.
	ErrNeverFollowed = errors.New("no key has reached the next step")

	errTooManySightings = fmt.Errorf("%w: it compares more than %d keys", trail.ErrTooLarge, maxSightings)
	errSliceFull        = errors.New("the slice has too many values")
)

// A Source has the keys and business IDs of messages.
type Source interface {
	CountStored(ctx context.Context, fromMicros, toMicros int64) (map[string]uint64, error)
	ScanSteps(ctx context.Context, q trail.StepScan, visit func(*trail.Message) error) error
	IDHasher() *trail.IDHasher
}

// A Join searches for the follow-ups of the messages that a step stored in a time range.
type Join struct {
	Step                 trail.FlowStep
	FromMicros, ToMicros int64
	Expectation
	// WithinMicros, if it is not 0, accepts only the follow-ups that were stored within that time before or after their message, as a
	// rule with a deadline does. Otherwise any counts, from Lead before the range on.
	WithinMicros int64
	// AcceptsUndelivered accepts a follow-up that is still scheduled or uncommitted. Its step has done its work, and must not be repeated.
	AcceptsUndelivered bool

	// Only, if it is not empty, has the values to check. The messages without any of them are not visited.
	Only []Value
	// SkipsArrived allows leaving out the messages whose values have all arrived, which is much faster. It excludes WithinMicros.
	SkipsArrived bool
}

// A Case is a message of the earlier step, with the result of the search.
type Case struct {
	ID, Broker, Tag                string
	QueueID                        int32
	Offset, Position, StoredMicros int64
	Keys                           []string

	Expected      int     // the number of its values that should be followed up
	Missing       []Value // those that were not
	MayExpectMore bool    // it may have further values, which are not indexed
	// Unindexed has the times of the later steps' messages that may carry any value. It is set only for a Join with WithinMicros.
	Unindexed trail.Offsets
}

// IsWhollyMissing reports whether none of the message's values has arrived. Only then is it safe to process the message again.
func (c *Case) IsWhollyMissing() bool {
	return c.Expected > 0 && len(c.Missing) == c.Expected && !c.MayExpectMore
}

// Message returns the fields that identify the message.
func (c *Case) Message(topic string) *trail.Message {
	return &trail.Message{ID: c.ID, Topic: topic, Tag: c.Tag, Keys: c.Keys, Broker: c.Broker, QueueID: c.QueueID,
		QueueOffset: c.Offset, Position: c.Position, AppendedMicros: c.StoredMicros}
}

// plainHasher hashes keys where no business IDs are involved. It is much faster than the keyed hash.
type plainHasher struct{}

func (plainHasher) Hash(key string) int64 { return int64(trail.KeyHash(key)) }

// A search is a running Join.
type search struct {
	*Join
	source Source
	hasher Hasher
	visit  func(*Case) error
	only   map[int64]bool // the hashes of Only
	open   []*Case        // those that still need a search of the whole time
}

// Run calls visit for each message of the range, in no particular order.
//
// It holds the earlier step's messages in memory, one slice of time after the other, and streams the later steps past them. Most
// follow-ups are in the same slice, so only the remaining values are searched in the whole time that counts.
func (j *Join) Run(ctx context.Context, source Source, visit func(*Case) error) error {
	s := &search{Join: j, source: source, hasher: plainHasher{}, visit: visit, only: map[int64]bool{}}
	if j.ByID() {
		if source.IDHasher() == nil {
			return trail.ErrNoIDIndex
		}
		s.hasher = source.IDHasher()
	}
	for _, v := range j.Only {
		if v.Key != "" {
			v.Hash = s.hasher.Hash(v.Key)
		}
		s.only[v.Hash] = true
	}
	if err := s.divide(ctx, trail.Range{From: j.FromMicros, To: j.ToMicros}); err != nil {
		return err
	}
	return s.searchAll(ctx)
}

// divide searches a time range as one slice, or as two halves if it is too large.
func (s *search) divide(ctx context.Context, slice trail.Range) error {
	cases, err := s.readEarlier(ctx, slice)
	if errors.Is(err, errSliceFull) {
		middle := slice.From + (slice.To-slice.From)/2
		if err := s.divide(ctx, trail.Range{From: slice.From, To: middle}); err != nil {
			return err
		}
		return s.divide(ctx, trail.Range{From: middle, To: slice.To})
	}
	if err != nil {
		return err
	}
	// For business IDs the store cannot be sent a list of those that remain, so a single slice would just be searched twice.
	isWhole := slice.From == s.FromMicros && slice.To == s.ToMicros
	if len(s.open)+len(cases) > maxListed && !(isWhole && s.ByID()) {
		if cases, err = s.searchNear(ctx, cases, slice); err != nil {
			return err
		}
	}
	if s.open = append(s.open, cases...); len(s.open) > valuesAtOnce {
		return s.searchAll(ctx)
	}
	return nil
}

func (s *search) scanOf(steps []trail.FlowStep, times trail.Range) trail.StepScan {
	return trail.StepScan{Steps: steps, FromMicros: times.From, ToMicros: times.To, ByTrace: s.ByTrace, WithIDs: s.ByID()}
}

// earlierScan returns the scan for the messages of a slice, or errSliceFull if the totals show that it has too many.
func (s *search) earlierScan(ctx context.Context, slice trail.Range) (trail.StepScan, error) {
	q, limit := s.scanOf([]trail.FlowStep{s.Step}, slice), uint64(valuesAtOnce)
	q.Identify = true
	switch {
	case len(s.Only) > 0:
		if !s.ByID() && len(s.Only) <= maxListed {
			for _, v := range s.Only {
				q.Among = append(q.Among, v.Key)
			}
		}
		return q, nil
	case s.SkipsArrived && !s.ByID() && len(s.Changes) == 0:
		q.Unless, limit = &trail.LaterSteps{Steps: s.In, KeyPrefix: s.KeyPrefix, ToMicros: min(slice.To, cmp.Or(s.UntilMicros, math.MaxInt64))}, filteredAtOnce
	}
	if slice.To-slice.From <= trail.CellMicros { // the totals are no finer
		return q, nil
	}
	stored, err := s.source.CountStored(ctx, slice.From, slice.To)
	size := stored[s.Step.Topic]
	for i := 0; q.Unless != nil && i < len(s.In); i++ {
		size = max(size, stored[s.In[i].Topic])
	}
	if size > limit {
		return q, errSliceFull
	}
	return q, err
}

// readEarlier returns the messages of a slice with all their values missing, or errSliceFull.
func (s *search) readEarlier(ctx context.Context, slice trail.Range) (cases []*Case, err error) {
	q, err := s.earlierScan(ctx, slice)
	if err != nil {
		return nil, err
	}
	size, isDivisible := 0, slice.To-slice.From > 1
	err = s.source.ScanSteps(ctx, q, func(m *trail.Message) error {
		values := s.Expected(m, s.hasher)
		if len(s.only) > 0 {
			if values = slices.DeleteFunc(values, func(v Value) bool { return !s.only[v.Hash] }); len(values) == 0 {
				return nil
			}
		}
		cases = append(cases, &Case{ID: m.ID, Broker: m.Broker, Tag: m.Tag, Keys: m.Keys,
			QueueID: m.QueueID, Offset: m.QueueOffset, Position: m.Position, StoredMicros: m.AppendedMicros,
			Expected: len(values), Missing: values, MayExpectMore: s.MayExpectMore(m)})
		if size += max(len(values), 1); size > valuesAtOnce && isDivisible {
			return errSliceFull
		}
		return nil
	})
	if errors.Is(err, trail.ErrTooLarge) && q.Unless != nil && isDivisible { // the later messages have many keys each
		err = errSliceFull
	}
	return cases, err
}

// searchNear visits the cases whose values have all arrived within their own slice, and returns the others.
func (s *search) searchNear(ctx context.Context, cases []*Case, slice trail.Range) (open []*Case, err error) {
	if _, err := s.removeArrived(ctx, cases, slice); err != nil {
		return nil, err
	}
	for _, c := range cases {
		if len(c.Missing) > 0 {
			open = append(open, c)
		} else if err := s.visit(c); err != nil {
			return nil, err
		}
	}
	return open, nil
}

// searchAll searches the whole time in which a follow-up counts, and visits the open cases.
func (s *search) searchAll(ctx context.Context) error {
	cases := s.open
	s.open = nil
	times := trail.Range{From: s.FromMicros - Lead.Microseconds(), To: math.MaxInt64}
	if s.WithinMicros > 0 {
		times = trail.Range{From: s.FromMicros - s.WithinMicros, To: s.ToMicros + s.WithinMicros}
	}
	unindexed, err := s.removeArrived(ctx, cases, times)
	if err != nil {
		return err
	}
	for _, c := range cases {
		c.Unindexed = unindexed
		if err := s.visit(c); err != nil {
			return err
		}
	}
	return nil
}

// removeArrived removes the missing values that the later steps have in a time range. It returns Case.Unindexed for that range.
func (s *search) removeArrived(ctx context.Context, cases []*Case, times trail.Range) (unindexed trail.Offsets, err error) {
	index := make(map[int64]int32, len(cases)) // numbers the missing values
	var sightings [][]int64                    // the times at which the later steps have each
	for _, c := range cases {
		for i := range c.Missing {
			v := &c.Missing[i]
			n, known := index[v.Hash]
			if !known {
				n = int32(len(sightings))
				index[v.Hash], sightings = n, append(sightings, nil)
			}
			v.number = n
		}
	}
	if len(sightings) == 0 {
		return nil, nil
	}
	times.To = min(times.To, cmp.Or(s.UntilMicros, math.MaxInt64))
	q := s.scanOf(s.In, times)
	q.Undelivered = s.AcceptsUndelivered
	if !s.ByID() && len(sightings) <= maxListed { // the store must not receive the keyed hash of a key
		q.Among = s.laterForms(cases)
	}
	var carried []int64
	var moments []trail.Range
	size, needsTimes := 0, s.WithinMicros > 0
	err = s.source.ScanSteps(ctx, q, func(m *trail.Message) error {
		carried = s.Carried(carried[:0], m, s.hasher)
		for _, hash := range carried {
			if n, isMissing := index[hash]; isMissing && (needsTimes || sightings[n] == nil) {
				sightings[n] = append(sightings[n], m.AppendedMicros)
				size++
			}
		}
		if needsTimes && s.ByID() && s.MayCarryMore(m) {
			moments = append(moments, trail.Range{From: m.AppendedMicros, To: m.AppendedMicros + 1})
		}
		if size+len(moments) > maxSightings {
			return errTooManySightings
		}
		return nil
	})
	for _, seen := range sightings {
		slices.Sort(seen)
	}
	for _, c := range cases {
		c.Missing = slices.DeleteFunc(c.Missing, func(v Value) bool { return s.hasArrived(c.StoredMicros, sightings[v.number]) })
	}
	slices.SortFunc(moments, func(a, b trail.Range) int { return cmp.Compare(a.From, b.From) })
	unindexed.AddAll(moments)
	return unindexed, err
}

// hasArrived reports whether a value that was stored at a time has been followed up. seen has the sorted times at which a later step had it.
func (j *Join) hasArrived(storedMicros int64, seen []int64) bool {
	if j.WithinMicros == 0 {
		return len(seen) > 0
	}
	first, _ := slices.BinarySearch(seen, storedMicros-j.WithinMicros)
	return first < len(seen) && seen[first] <= storedMicros+j.WithinMicros
}

// laterForms returns the missing keys in each form that they can have in a later step.
func (s *search) laterForms(cases []*Case) (keys []string) {
	for _, c := range cases {
		for _, v := range c.Missing {
			keys = append(append(keys, v.Key), s.Changes.Later(v.Key)...)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// RequireFollowed returns ErrNeverFollowed unless some message of the step's topic has had a follow-up, from Lead before the range
// until now. A misspelled name would otherwise make every message seem to have stopped.
func (j Join) RequireFollowed(ctx context.Context, source Source, nowMicros int64) error {
	errFound := errors.New("found")
	j.Step.Tag, j.SkipsArrived = "", false
	j.FromMicros, j.ToMicros = j.FromMicros-Lead.Microseconds(), nowMicros
	err := j.Run(ctx, source, func(c *Case) error {
		if j.IsFollowed(c) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return nil
	}
	return cmp.Or(err, ErrNeverFollowed)
}

// IsFollowed reports whether another message has followed up any value of a case. If the steps share a topic, a message of the later
// one finds itself.
func (j *Join) IsFollowed(c *Case) bool {
	return len(c.Missing) < c.Expected && !j.IsNext(&trail.Message{Topic: j.Step.Topic, Tag: c.Tag})
}
