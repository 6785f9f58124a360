package clickhouse

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/trail"
)

// allCopies returns a message's copies among those with its key, oldest first. It returns none if there may be others:
// the original may be older than the search, and a dead letter can be resent with other keys.
func allCopies(id string, withKey []trail.Message) []trail.Message {
	own := matching(withKey, func(m *trail.Message) bool { return m.ID == id })
	slices.SortFunc(own, func(a, b trail.Message) int {
		return cmp.Or(cmp.Compare(a.AppendedMicros, b.AppendedMicros), cmp.Compare(a.Position, b.Position))
	})
	dead := func(m trail.Message) bool { return strings.HasPrefix(m.Topic, trail.DeadPrefix) }
	if len(own) == 0 || len(own) >= maxCopies || own[0].Owner() != "" || own[0].OriginID != "" || slices.ContainsFunc(own, dead) ||
		!slices.Contains([]string{"", trail.TimingParked, trail.TimingHalf}, own[0].Timing) {
		return []trail.Message{}
	}
	return own
}

// readCopies finds the stored copies of each message, oldest first, by its ID or its offset message ID.
func (s lifecycles) readCopies(ctx context.Context, lookups []*lookup) error {
	if err := s.readCopiesByID(ctx, lookups, true); err != nil {
		return err
	}
	var renamed []*lookup
	for _, l := range withoutCopies(lookups) {
		found, err := s.messages(ctx, messageRows.where(atOffsetID(l.id)).first(1, copyOrder))
		if err != nil {
			return err
		}
		if len(found) > 0 && found[0].ID != l.id {
			l.id, renamed = found[0].ID, append(renamed, l)
		}
	}
	err := s.readCopiesByID(ctx, renamed, false)
	for _, l := range lookups {
		if len(l.Messages) >= maxCopies {
			l.Messages = l.Messages[:maxCopies]
			l.truncate(trail.SourceLog, l.Messages[maxCopies-1].AppendedMicros)
		}
	}
	return err
}

// readCopiesByID looks IDs up in the index. With sinceBirth, it first searches only from the timestamp that an ID contains.
// If that does not find the original copy, the producer's clock may be wrong, so it searches everything.
func (s lifecycles) readCopiesByID(ctx context.Context, lookups []*lookup, sinceBirth bool) error {
	if len(lookups) == 0 {
		return nil
	}
	now := time.Now()
	ids, after := make([]string, len(lookups)), make([]int64, len(lookups))
	for i, l := range lookups {
		ids[i] = l.id
		if born, ok := bornAt(l.id, now); sinceBirth && ok && now.Sub(born)+bornSlack < s.o.KeepFor {
			after[i] = born.Add(-bornSlack).UnixMicro()
		}
	}
	places, err := s.placesOfID(ctx, ids...)
	if err != nil {
		return err
	}
	named := messageRows.since(slices.Min(after), col.ID.In(spellings(ids)...)).narrowed(places)
	found, err := s.messages(ctx, named.atMost(maxCopies*len(lookups), copyOrder))
	if err != nil {
		return err
	}
	if half := len(lookups) / 2; half > 0 && len(found) == maxCopies*len(lookups) { // one ID may have used up the others' limit
		return errors.Join(s.readCopiesByID(ctx, lookups[:half], sinceBirth), s.readCopiesByID(ctx, lookups[half:], sinceBirth))
	}
	var again []*lookup
	for i, l := range lookups {
		names := parse.Spellings(l.id)
		l.Messages = matching(found, func(m *trail.Message) bool { return slices.Contains(names, m.ID) && m.AppendedMicros >= after[i] })
		if after[i] > 0 && (len(l.Messages) == 0 || l.Messages[0].ReconsumeTimes > 0) {
			again = append(again, l)
		}
	}
	return s.readCopiesByID(ctx, again, false)
}

var copyOrder = ascending(col.Appended.Raw(), col.Position)

// Constants for decoding the time in a client's message ID. bornSlack allows for clock errors and
// time zones, because a remoting client counts from the start of the month in its local time.
const (
	bornSlack    = 48 * time.Hour
	grpcIDLength = 34
)

var grpcEpoch = time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC)

// bornAt returns when a client created a message ID, to within bornSlack. It returns false if the
// ID has no usable timestamp.
func bornAt(id string, now time.Time) (time.Time, bool) {
	raw, err := hex.DecodeString(id)
	if err != nil {
		return time.Time{}, false
	}
	switch len(id) {
	case 32, 56: // address 4 or 16 | pid 2 | hash 4 | ms since the start of the month 4 | counter 2
		at := len(raw) - 6
		if raw[at-6] == 0 && raw[at-5] == 0 { // a PID is never 0, so this is the port field of an offset message ID
			return time.Time{}, false
		}
		since := time.Duration(binary.BigEndian.Uint32(raw[at:])) * time.Millisecond
		month := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, time.UTC)
		born := month.Add(since)
		if born.After(now.Add(bornSlack)) {
			born = month.AddDate(0, -1, 0).Add(since)
		}
		if since > 32*24*time.Hour || born.After(now.Add(bornSlack)) {
			return time.Time{}, false
		}
		return born, true
	case grpcIDLength: // 01 | mac 6 | pid 2 | seconds since 2021 4 | sequence 4
		born := grpcEpoch.Add(time.Duration(binary.BigEndian.Uint32(raw[9:])) * time.Second)
		if raw[0] != 1 || born.After(now.Add(bornSlack)) {
			return time.Time{}, false
		}
		return born, true
	}
	return time.Time{}, false
}
