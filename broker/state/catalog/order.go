package catalog

import "math"

// Attributes of a group that record an explicit choice of a default value.
const (
	// StaysUnordered keeps a group from becoming ordered when it consumes a FIFO topic.
	StaysUnordered = "contrail.unordered"
	// LimitsRetries makes a RetryMaxTimes of DefaultRetries apply to ordered messages.
	LimitsRetries = "contrail.retries.limited"
)

// DefaultRetries is the default for a group's RetryMaxTimes.
const DefaultRetries = 16

// UnlimitedRetries is a number of retries that no message reaches. One more attempt still fits in an int32.
const UnlimitedRetries = math.MaxInt32 - 1

// IsFIFO reports whether the topic's message type is FIFO.
func (t *Topic) IsFIFO() bool { return t.Attributes[MessageType] == "FIFO" }

// NeedsOrderFor reports whether the group must become ordered before a gRPC consumer receives from t.
func (g *Group) NeedsOrderFor(t *Topic) bool {
	return !g.ConsumeMessageOrderly && t.IsFIFO() && g.Attributes[StaysUnordered] == ""
}

// HasRetryLimit reports whether someone has chosen the group's RetryMaxTimes.
func (g *Group) HasRetryLimit() bool {
	return g.RetryMaxTimes != DefaultRetries || g.Attributes[LimitsRetries] != ""
}

// OrderedRetries returns how often a message of an ordered queue is retried. Giving up would let the next message overtake it, so
// there is no limit unless one is set.
func (g *Group) OrderedRetries() int32 {
	if g.HasRetryLimit() {
		return g.RetryMaxTimes
	}
	return UnlimitedRetries
}

// Retries returns how often the group's messages are retried.
func (g *Group) Retries() int32 {
	if g.ConsumeMessageOrderly {
		return g.OrderedRetries()
	}
	return g.RetryMaxTimes
}

// RetriesWithoutLimit reports whether the group is ordered and has no limit on its retries.
func (g *Group) RetriesWithoutLimit() bool { return g.ConsumeMessageOrderly && !g.HasRetryLimit() }

// TakesSends reports whether producers find a queue of t in its route.
func (t Topic) TakesSends() bool { return t.Perm&PermWrite != 0 && t.WriteQueues > 0 }
