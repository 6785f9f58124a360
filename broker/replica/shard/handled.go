package shard

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/queue"
)

// Dead letters and discarded transactions are never acknowledged, so the log records which of them an operator has handled.
// Each of their topics has one queue, and one internal setting with its handled offsets.

// HandledSettingPrefix and a topic's name form the name of that setting.
const HandledSettingPrefix = "handled/"

// MaxHandledRanges limits the separate ranges of handled offsets in one queue.
const MaxHandledRanges = 50_000

// ErrHandled rejects a proposal whose messages are all handled already.
var ErrHandled = errors.New("the message has already been handled")

// Handled holds the offsets of a queue that have been handled.
type Handled struct {
	CreatedPos int64      `json:"createdPos"` // of the topic, because a new one with its name reuses the offsets
	Ranges     [][2]int64 `json:"ranges"`     // [from, to), ascending, and with gaps between them
}

// Has reports whether an offset has been handled.
func (h *Handled) Has(offset int64) bool { return h.Next(offset) > offset }

// Next returns the first offset at or after the given one that has not been handled.
func (h *Handled) Next(offset int64) int64 {
	i, _ := slices.BinarySearchFunc(h.Ranges, offset+1, func(r [2]int64, end int64) int { return cmp.Compare(r[1], end) })
	if i < len(h.Ranges) && h.Ranges[i][0] <= offset {
		return h.Ranges[i][1]
	}
	return offset
}

// with returns h with more offsets, and without the ranges that end at or before first.
func (h *Handled) with(offsets []int64, first int64) Handled {
	all := slices.Clone(h.Ranges)
	for _, offset := range offsets {
		all = append(all, [2]int64{offset, offset + 1})
	}
	slices.SortFunc(all, func(a, b [2]int64) int { return cmp.Compare(a[0], b[0]) })
	next := Handled{CreatedPos: h.CreatedPos}
	for _, r := range all {
		switch last := len(next.Ranges) - 1; {
		case r[1] <= first:
		case last >= 0 && r[0] <= next.Ranges[last][1]:
			next.Ranges[last][1] = max(next.Ranges[last][1], r[1])
		default:
			next.Ranges = append(next.Ranges, r)
		}
	}
	return next
}

func (s *stateTables) handled(q *queue.Queue) Handled {
	e, _ := s.catalog.Topic(q.Topic)
	var h Handled
	if json.Unmarshal(s.catalog.Setting(HandledSettingPrefix+q.Topic), &h) != nil || h.CreatedPos != e.CreatedPos {
		return Handled{CreatedPos: e.CreatedPos}
	}
	return h
}

// Handled returns the offsets of q that have been handled. It is safe for concurrent use.
func (s *Shard) Handled(q *queue.Queue) Handled { return s.handled(q) }

type handledKey string

// HandleProposal returns a proposal that records offsets of q as handled. It is rejected with ErrHandled unless one of them is
// new, so a message that the caller adds to the batch is stored only once.
func (s *Shard) HandleProposal(q *queue.Queue, offsets ...int64) *Proposal {
	p := &Proposal{Keys: []uint64{KeyOf(handledKey(q.Topic))}}
	p.Precondition = func(int64) error {
		if q.Dead {
			return ErrGone
		}
		old, first := s.handled(q), q.Expired()
		isNew := func(offset int64) bool { return offset >= first && !old.Has(offset) }
		if !slices.ContainsFunc(offsets, isNew) {
			return ErrHandled
		}
		next := old.with(offsets, first)
		if len(next.Ranges) > MaxHandledRanges {
			return fmt.Errorf("the handled messages of %s would form %d separate ranges, and the limit is %d; handle the oldest first",
				q.Topic, len(next.Ranges), MaxHandledRanges)
		}
		value, _ := json.Marshal(next) // both have only plain values
		body, _ := json.Marshal(catalog.Setting{Name: HandledSettingPrefix + q.Topic, Value: value})
		p.Commands = []Command{{entry.KindSetting, body}}
		return nil
	}
	return p
}
