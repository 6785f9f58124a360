package search

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// messageGaps lists the gaps that are counted for each message, in the order in which they are reported.
var messageGaps = []string{api.GapHidden, api.GapMasked, api.GapCorrupt, api.GapTruncated, api.GapEncoding,
	api.GapNotJSON, api.GapConditionFailed}

// state returns the next line of the response, with the matches since the previous one. Its texts are not rendered yet.
func (s *Scan) state(done bool, stoppedBy string) *api.BodySearch {
	c := &s.Cursor
	out := &api.BodySearch{Matches: s.matches, Done: done, StoppedBy: stoppedBy, FromMicros: c.FromMicros,
		ToMicros: c.ToMicros, Matched: c.Matched, Bytes: c.Bytes, ElapsedMicros: time.Since(s.began).Microseconds()}
	s.matches, c.Brokers = nil, map[string]progress{}
	resumable := false
	for _, src := range s.sources {
		c.Brokers[src.Broker] = src.progress
		r := api.SearchedRange{Broker: src.Broker, Messages: src.Searched + max(0, src.left), Searched: src.Searched}
		out.Brokers, out.Messages, out.Searched = append(out.Brokers, r), out.Messages+r.Messages, out.Searched+r.Searched
		out.Gaps = append(out.Gaps, src.gaps()...)
		resumable = resumable || src.Err != nil || src.failed != nil
	}
	if rest := s.unfinished(); rest.Messages > 0 {
		out.Gaps, resumable = slices.Insert(out.Gaps, 0, rest), true
	}
	if slices.ContainsFunc(s.sources, func(src *source) bool { return src.Lite }) {
		out.Gaps = append(out.Gaps, api.SearchGap{Code: api.GapLiteExpired})
	}
	if s.HasPending {
		out.Gaps = append(out.Gaps, api.SearchGap{Code: api.GapPending})
	}
	out.Gaps = append(out.Gaps, s.counted(messageGaps...)...)
	out.Notes = s.counted(api.NoteMissingField)
	if resumable {
		out.Next = c.String()
	}
	switch {
	case c.Matched > 0:
		out.Answer = trail.Found
	case len(out.Gaps) == 0:
		out.Answer = trail.Nothing
	default:
		out.Answer = trail.NotRecorded
	}
	return out
}

// unfinished returns the gap of the readable messages that the scan has not reached.
func (s *Scan) unfinished() api.SearchGap {
	g, known := api.SearchGap{Code: api.GapUnfinished}, true
	for _, src := range s.sources {
		if src.ended || src.left <= 0 {
			continue
		}
		until := src.oldest
		if len(src.page) > 0 {
			until = src.page[0].StoreTime()
		}
		g.Messages, g.UntilMicros, known = g.Messages+src.left, max(g.UntilMicros, until*1000), known && until != 0
	}
	if !known {
		g.UntilMicros = 0
	}
	return g
}

// gaps returns what keeps one broker group from being searched completely.
func (src *source) gaps() (gaps []api.SearchGap) {
	add := func(g api.SearchGap) {
		g.Broker = src.Broker
		gaps = append(gaps, g)
	}
	switch {
	case src.Err != nil:
		add(api.SearchGap{Code: api.GapUnreachable, Detail: clip(src.Err.Error())})
	case src.failed != nil:
		add(api.SearchGap{Code: api.GapUnreadable, Messages: src.left, UntilMicros: src.oldest * 1000,
			Detail: clip(src.failed.Error())})
	case src.ended && src.left > 0:
		add(api.SearchGap{Code: api.GapDeletedMeanwhile, Messages: src.left})
	}
	if src.DeletedUntil != 0 {
		add(api.SearchGap{Code: api.GapDeleted, UntilMicros: src.DeletedUntil * 1000})
	}
	if src.Unconfirmed {
		add(api.SearchGap{Code: api.GapUnconfirmed})
	}
	if src.MoreLites {
		add(api.SearchGap{Code: api.GapLiteLimit})
	}
	return gaps
}

// counted returns the gaps with the given codes that apply to any message.
func (s *Scan) counted(codes ...string) (gaps []api.SearchGap) {
	for _, code := range codes {
		if n := s.Cursor.Gaps[code]; n > 0 {
			g := s.examples[code]
			g.Code, g.Messages = code, n
			gaps = append(gaps, g)
		}
	}
	return gaps
}
