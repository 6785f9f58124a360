// Package deadline checks whether messages were consumed, or followed up in another topic, in time.
//
// Such a check draws conclusions from records that are absent, so missing evidence can make its result too high as well
// as too low. A Result is therefore either exact or unknown.
package deadline

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Reasons why a Result is unknown.
const (
	Gap       = "trail-gap"           // the trail is incomplete
	Filter    = "filter-unknown"      // the trail cannot tell which messages the group subscribes to
	NoAcks    = "no-acknowledgements" // the group receives messages but settles none, as a broadcasting group does
	LiteTopic = "lite-topic"          // the topic holds lite topics
	NoKeys    = "no-keys"             // none of the messages has a key
	NoIDs     = "no-ids"              // none of the messages has the rule's business ID in the trail
	Unindexed = "ids-unindexed"       // the other topic has messages whose business IDs are not in the trail
	NoMatch   = "ids-never-matched"   // the other topic has messages, but none has had one of the business IDs
)

// lookback is how far before a query's range the group's last activity is searched for, in microseconds.
const lookback = int64(24 * time.Hour / time.Microsecond)

// Result is the outcome of a check.
type Result struct {
	trail.Misses
	Unknown string // why the counts must not be used; empty if they are exact
}

// Consumed checks that a consumer group consumed the messages of q that its subscription accepts.
func Consumed(ctx context.Context, t trail.Deadlines, q trail.DeadlineQuery, group string) (r Result, err error) {
	start := q.FromMicros - q.WithinMicros
	subscriptions, err := t.Subscriptions(ctx, q.Topic, group, start, q.ToMicros)
	receiving := len(subscriptions) > 0
	if err == nil && !receiving {
		subscriptions, err = t.Subscriptions(ctx, q.Topic, group, start-lookback, start)
	}
	if err != nil {
		return r, err
	}
	var known bool
	if q.Tags, known = acceptedTags(subscriptions, q.Tags); !known {
		return Result{Unknown: Filter}, nil
	}
	if r.Misses, err = t.Unconsumed(ctx, q, group); err != nil {
		return r, err
	}
	switch total, missed := r.Sum(); {
	case !complete(&r.Coverage):
		r.Unknown = Gap
	case r.Unchecked > 0:
		r.Unknown = LiteTopic
	case receiving && missed > 0 && missed == total:
		var settles bool
		if settles, err = t.Settles(ctx, q.Topic, group, start-lookback, time.Now().UnixMicro()); !settles {
			r.Unknown = NoAcks
		}
	}
	return r, err
}

// Matched checks that the keys or business IDs of the messages of q appeared in another topic.
func Matched(ctx context.Context, t trail.Deadlines, q trail.DeadlineQuery, otherTopic string) (r Result, err error) {
	if new(q.FollowUp(otherTopic)).ByID() {
		r.Misses, err = unmatchedIDs(ctx, t, q, otherTopic)
	} else {
		r.Misses, err = t.Unmatched(ctx, q, otherTopic)
	}
	if errors.Is(err, trail.ErrNoIDIndex) {
		return Result{Unknown: NoIDs}, nil
	}
	hasNeverMatched := errors.Is(err, trail.ErrNeverFollowed)
	if hasNeverMatched {
		err = nil
	}
	switch total, missed := r.Sum(); {
	case !complete(&r.Coverage):
		r.Unknown = Gap
	case r.Uncertain > missed: // a few uncertain messages must not silence an alert about many certain ones
		r.Unknown = Unindexed
	case hasNeverMatched:
		r.Unknown = NoMatch
	case total == 0 && r.Unchecked > 0 && len(q.Fields) > 0:
		r.Unknown = NoIDs
	case total == 0 && r.Unchecked > 0:
		r.Unknown = NoKeys
	}
	return r, err
}

// complete reports whether c has all messages and acknowledgements, both of which come from the log.
func complete(c *trail.Coverage) bool {
	return c.Prove(trail.Need{Source: trail.SourceLog, FromMicros: c.FromMicros, ToMicros: c.ToMicros}).Holds()
}

// acceptedTags returns those of the wanted tags that every subscription accepts. An empty list means all tags, in
// the argument and in the result. known is false if a subscription is not a list of tags, or if no tag is left.
func acceptedTags(subscriptions, wanted []string) (tags []string, known bool) {
	tags = slices.Clone(wanted)
	for _, s := range subscriptions {
		all, byTag := fate.Accepts(s, "") // only * accepts a message without a tag
		if !byTag {
			return nil, false
		}
		if !all && len(wanted) == 0 {
			broker, client := message.SplitFilters(s)
			for tag := range strings.SplitSeq(broker+"||"+client, "||") {
				tags = append(tags, strings.TrimSpace(tag))
			}
		}
	}
	if len(tags) == 0 {
		return nil, true
	}
	tags = slices.DeleteFunc(tags, func(tag string) bool {
		return slices.ContainsFunc(subscriptions, func(s string) bool {
			accepts, _ := fate.Accepts(s, tag)
			return !accepts
		})
	})
	slices.Sort(tags)
	return slices.Compact(tags), len(tags) > 0
}
