package txn

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// ErrDecided indicates that the same decision was already made. The request succeeds without any effect.
var ErrDecided = errors.New("the same decision was already made")

// ErrClock indicates that the clock stepped back to before a request's NotBefore time.
var ErrClock = errors.New("the clock moved backward")

// ValidateEnd is like CanEnd, but returns ErrDecided if the same decision was already made.
func (t *Table) ValidateEnd(now, timeout int64, w *EndRequest) error {
	_, duplicate, err := t.CanEnd(now, timeout, w)
	if err == nil && duplicate {
		err = ErrDecided
	}
	return err
}

// FinalMessage returns the message to store when the half message v is committed or discarded. A commit yields the
// original message in its real topic and queue; a discard yields the half message in DiscardTopic. The draft aliases
// v.
func FinalMessage(v message.View, d entry.TxnDecision) (message.Draft, error) {
	draft := message.DraftOf(v)
	draft.SysFlag, draft.PreparedOffset = v.SysFlag()&^message.FlagTxMask, v.QueueOffset()
	draft.Properties = message.Without(draft.Properties, message.PropResentFrom, message.PropResentBy) // see Reopened
	if d == entry.TxnDiscarded {
		draft.Topic, draft.QueueID = []byte(DiscardTopic), 0
		return draft, nil
	}
	topic, id := message.Property(draft.Properties, message.PropRealTopic),
		message.Property(draft.Properties, message.PropRealQueueID)
	queue, err := strconv.ParseInt(string(id), 10, 32)
	if err != nil || len(topic) == 0 {
		return draft, fmt.Errorf("half message %d has an invalid real topic %q or real queue %q", v.QueueOffset(), topic, id)
	}
	draft.Topic, draft.QueueID = topic, int32(queue)
	draft.SysFlag |= message.FlagTxCommit
	draft.Properties = message.Without(draft.Properties, message.PropTranMsg, message.PropRealTopic,
		message.PropRealQueueID, message.PropTxnClient)
	return draft, nil
}

// Reopened returns the half message that continues a discarded transaction. id is the offset message ID of the discarded message v,
// and by names the user who asked for it, if any. The draft aliases v.
func Reopened(v message.View, id, by string) message.Draft {
	draft := message.DraftOf(v)
	draft.Topic, draft.QueueID, draft.PreparedOffset = []byte(HalfTopic), 0, 0
	draft.SysFlag = v.SysFlag()&^message.FlagTxMask | message.FlagTxPrepared
	draft.Properties = message.Without(draft.Properties, PropImmunity) // its local transaction has had that time
	draft.More = message.AppendProperty(nil, message.PropResentFrom, id)
	if by != "" {
		draft.More = message.AppendProperty(draft.More, message.PropResentBy, by)
	}
	return draft
}
