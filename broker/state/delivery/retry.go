package delivery

import (
	"cmp"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// MaxLevel is the highest delay level of RocketMQ's default messageDelayLevel.
const MaxLevel = 18

// levelMillis holds the delays of levels 1 to MaxLevel. It is also the default retry policy.
var levelMillis = [MaxLevel]int64{
	1_000, 5_000, 10_000, 30_000, 60_000, 120_000, 180_000, 240_000, 300_000, 360_000, 420_000, 480_000, 540_000,
	600_000,
	1_200_000, 1_800_000, 3_600_000, 7_200_000,
}

// Route decides whether a message that failed to be consumed is retried or dead-lettered
// (AbstractSendMessageProcessor.consumerSendMsgBack). reconsumeTimes is the number of retries so
// far and maxTimes the limit. level is the delay level that the consumer requested; a negative
// level requests the dead-letter queue.
func Route(reconsumeTimes, maxTimes, level int32) entry.Destination {
	if level < 0 || reconsumeTimes >= maxTimes {
		return entry.ToDeadLetter
	}
	return entry.ToRetry
}

// RouteClientRetry is like Route for a copy that a consumer sends to its retry topic itself
// (SendMessageProcessor.handleRetryAndDLQ). times includes the current retry. Ordered consumers
// send such a copy only after their last attempt, so it is always dead-lettered.
func RouteClientRetry(times, maxTimes int32, ordered bool) entry.Destination {
	if times > maxTimes || ordered {
		return entry.ToDeadLetter
	}
	return entry.ToRetry
}

// Level returns the delay level of the next retry, at most MaxLevel. It is the requested level if that is positive,
// and otherwise firstRetry plus reconsumeTimes, the number of retries so far.
func Level(reconsumeTimes, requested int32) int32 {
	if requested > 0 {
		return min(requested, MaxLevel)
	}
	return min(max(reconsumeTimes, 0), MaxLevel-firstRetry) + firstRetry
}

// orderedMillis is the default delay before an ordered queue's first message is retried
// (DefaultMQPushConsumer's suspendTimeMillis).
const orderedMillis = 1_000

// firstRetry is the delay level of a message's first retry.
const firstRetry = 3

// RetryDelays returns the delay before each of a group's retries, in milliseconds. The last value applies to all
// further retries. Unless the group has a customized policy, RocketMQ's defaults apply: a fixed delay for ordered
// groups and the delay levels from firstRetry on for others. RetryDelays ignores an exponential policy; see
// Exponential.
func RetryDelays(g *catalog.Group) []int64 {
	if p := g.RetryPolicy; p != nil && p.Type == "CUSTOMIZED" && p.Customized != nil {
		if own := trimLegacyZeros(p.Customized.NextMillis); len(own) > 0 {
			return own
		}
	}
	if g.ConsumeMessageOrderly {
		return []int64{orderedMillis}
	}
	return levelMillis[firstRetry-1:]
}

// trimLegacyZeros strips the two zero delays that the first release of `contrail group create
// --backoff` put before the requested ones.
func trimLegacyZeros(next []int64) []int64 {
	if len(next) > 2 && next[0] == 0 && next[1] == 0 {
		return next[2:]
	}
	return next
}

// Exponential returns a group's exponential retry policy, with RocketMQ's defaults for unset fields
// (ExponentialRetryPolicy). ok is false if the group has no such policy.
func Exponential(g *catalog.Group) (p catalog.ExponentialRetryPolicy, ok bool) {
	if g.RetryPolicy == nil || g.RetryPolicy.Type != "EXPONENTIAL" || g.RetryPolicy.Exponential == nil {
		return p, false
	}
	p = *g.RetryPolicy.Exponential
	return catalog.ExponentialRetryPolicy{
		InitialMillis: cmp.Or(max(p.InitialMillis, 0), 5_000),
		MaxMillis:     cmp.Or(max(p.MaxMillis, 0), 7_200_000),
		Multiplier:    cmp.Or(max(p.Multiplier, 0), 2),
	}, true
}
