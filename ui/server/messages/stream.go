package messages

import (
	"cmp"
	"context"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// StreamBuckets is the number of histogram buckets in a streamed search. Each slice of the search
// covers whole buckets.
const StreamBuckets = 60

// MessagesStream runs a search in time slices, newest first, and streams the results as JSON lines.
// Recent messages appear immediately, and a long search shows its progress.
func MessagesStream(c *call.Call, in *messageQuery, out *call.Stream[api.Progress]) error {
	unwrapKey(c, &in.ByKey)
	q := in.query()
	reader, err := searchTrail(c, in.ByKey)
	if err := cmp.Or(c.MaySearch(q.Topic), err); err != nil {
		return err
	}
	ctx, err := c.Acquire(call.StreamTimeout)
	if err != nil {
		return err
	}
	if !out.Start() {
		return nil
	}
	return newSearch(q).run(ctx, reader, func(p *api.Progress) error {
		if p.Done != nil {
			c.QualifyAbsence(p.Done.Answer, &p.Done.Reason)
		}
		return out.Send(p)
	})
}

// search is the state of a streamed search.
type search struct {
	q     trail.Query
	width int64 // length of a bucket in µs
	done  trail.Matches
	found int
}

func newSearch(q trail.Query) *search {
	s := &search{q: q, width: max(1, (q.ToMicros-q.FromMicros+StreamBuckets-1)/StreamBuckets)}
	s.done.Answer = trail.Nothing
	s.done.Coverage.FromMicros = q.ToMicros
	if q.Before == "" {
		for at := q.FromMicros; at < q.ToMicros; at += s.width {
			s.done.Histogram = append(s.done.Histogram, trail.Bucket{AtMicros: at})
		}
	}
	return s
}

// run searches slices of doubling length and sends the matches. The last line has the totals.
func (s *search) run(ctx context.Context, reader trail.Reader, send func(*api.Progress) error) error {
	ctx, began := trail.AllowPartial(ctx), time.Now()
	if s.q.ID != "" || s.q.Key != "" {
		ctx = trail.ForLookup(ctx)
	}
	to := s.q.ToMicros
	for n := int64(1); to > s.q.FromMicros; n *= 2 {
		from := s.sliceFrom(to, n)
		more, err := s.slice(ctx, reader, from, to, send)
		if err != nil {
			return err
		}
		to = from
		if !more {
			break
		}
	}
	if s.done.Next != "" && s.done.Answer != trail.Failed && to > s.q.FromMicros && s.q.Before == "" {
		s.count(ctx, reader, to)
	}
	if reason := s.done.Coverage.PartialReason(); reason != "" && s.done.Answer != trail.Failed {
		s.done.Reason = reason
	}
	s.done.ElapsedMicros = time.Since(began).Microseconds()
	return send(&api.Progress{Done: &s.done})
}

// sliceFrom returns the start of the slice of n buckets that ends at to. Searches by ID or key use
// an index, so they get a single slice.
func (s *search) sliceFrom(to, n int64) int64 {
	if s.q.ID != "" || s.q.Key != "" {
		return s.q.FromMicros
	}
	bucket := (to - 1 - s.q.FromMicros) / s.width
	return max(s.q.FromMicros, s.q.FromMicros+(bucket-n+1)*s.width)
}

// slice searches one slice. more is false if the search should stop.
func (s *search) slice(ctx context.Context, reader trail.Reader, from, to int64,
	send func(*api.Progress) error) (more bool, err error) {
	q := s.q
	q.FromMicros, q.ToMicros, q.Limit = from, to, s.q.Limit-s.found
	m, err := reader.Search(ctx, q)
	if err != nil {
		m = trail.FailedMatches(problem.Clip(err.Error()))
	}
	s.add(&m)
	s.done.Unindexed = m.Unindexed // a search for a key has only one slice
	covered := &s.done.Coverage
	covered.FromMicros, covered.ToMicros = from, max(covered.ToMicros, m.Coverage.ToMicros)
	covered.Add(m.Coverage.Gaps...)
	if m.Answer == trail.Failed {
		s.done.Answer, s.done.Reason = trail.Failed, m.Reason
		return false, nil
	}
	if len(m.Messages) > 0 {
		s.found += len(m.Messages)
		s.done.Answer, s.done.Reason = trail.Found, ""
		if err := send(&api.Progress{Messages: m.Messages}); err != nil {
			return false, err
		}
	} else if m.Answer == trail.NotRecorded && s.done.Answer == trail.Nothing {
		s.done.Answer, s.done.Reason = trail.NotRecorded, m.Reason
	} else if m.Reason == masked.PartlySearched && s.done.Answer == trail.Nothing {
		s.done.Reason = m.Reason
	}
	if s.found >= s.q.Limit || m.Next != "" && !masked.ReadsAll(ctx) {
		s.done.Next = m.Next
		return false, nil
	}
	return true, send(&api.Progress{ToMicros: from})
}

// add adds a slice's cost and histogram to the totals.
func (s *search) add(m *trail.Matches) {
	s.done.RowsRead += m.RowsRead
	s.done.BytesRead += m.BytesRead
	for _, b := range m.Histogram {
		if i := (b.AtMicros - s.q.FromMicros) / s.width; i >= 0 && int(i) < len(s.done.Histogram) {
			s.done.Histogram[i].Count += b.Count
		}
	}
}

// count queries the rest of the range for its histogram only, so that the chart is complete even if
// the list is full.
func (s *search) count(ctx context.Context, reader trail.Reader, to int64) {
	q := s.q
	q.ToMicros, q.Limit = to, 1
	if m, err := reader.Search(ctx, q); err == nil {
		s.add(&m)
		if reason := m.Coverage.PartialReason(); reason != "" {
			s.done.Coverage.Add(trail.Gap{Code: trail.GapShardDown, Reason: reason})
		}
	}
}
