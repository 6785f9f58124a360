package trail

import "strings"

// DetailCode is the detail of an event that identifies what happened. Its other details are the fields of that code.
const DetailCode = "code"

// KindRebalance is the kind of events about the membership of a consumer group.
const KindRebalance = "rebalance"

// Codes of events.
const (
	ConsumerJoined = "consumer-joined"
	ConsumerLeft   = "consumer-left"
	TopicRemoved   = "topic-deleted"
)

// Code returns the event's code, or "" if it has none. Events that were stored without one are recognized by their
// English text.
func (h *Happening) Code() string {
	if code := h.Detail[DetailCode]; code != "" {
		return code
	}
	switch {
	case h.Kind == KindRebalance && strings.HasPrefix(h.Text, "a consumer joined"):
		return ConsumerJoined
	case h.Kind == KindRebalance && strings.HasPrefix(h.Text, "a consumer left"):
		return ConsumerLeft
	case h.Kind == AboutTopic && h.Text == TopicDeleted:
		return TopicRemoved
	}
	return ""
}
