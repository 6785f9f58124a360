package service

import (
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

// LiteTopicsMaxDefault is the default limit on the number of lite topics in a broker group.
const LiteTopicsMaxDefault = 10_000_000

// ReceiveLite is like Pop.Receive, but pops from the lite topics that the client subscribes to.
func (s *Service) ReceiveLite(g lite.Group, req *pop.Request, done func(*pop.Result)) {
	r := s.Lite.Client(g, req.Group, req.Client.Identity().ClientID)
	if r == nil {
		err := core.Reject(core.CodeSystemBusy, "too many clients subscribe to lite topics")
		done(&pop.Result{Code: err.Code, Remark: err.Text, Rejection: err})
		return
	}
	req.Ready, req.Order = r, true
	s.Pop.Receive(req, done)
}

// resetLite stores new offsets for lite topics. It leaves no reset marks (see resets.go), which tell pulling clients
// about their new offset, because lite consumers pop and do not track offsets themselves.
func (s *Offsets) resetLite(commits []entry.Offset) *core.Error {
	s.resets.begin(commits)
	defer s.resets.end(commits, false)
	return s.storeCommits(entry.KindOffsetReset, commits)
}

// liteItem assigns a message to its lite topic. A message must name a lite topic if and only if its
// topic is of type LITE.
func (t *target) liteItem(item *shard.Item, props *sendProps, batch bool) *core.Error {
	if !t.lite {
		return core.Reject(core.CodeMessageIllegal,
			"the message is illegal: it has the lite topic %.70q, and topic[%s] is not of type LITE", props.lite,
			t.topic.Name)
	}
	if len(props.lite) == 0 {
		return core.Reject(core.CodeMessageIllegal,
			"the message is illegal: topic[%s] of type LITE takes only messages with a lite topic (property %s)",
			t.topic.Name,
			message.PropLiteTopic)
	}
	name := string(props.lite)
	if text := lite.CheckName(name); text != "" {
		return core.Reject(core.CodeMessageIllegal, "the message is illegal: %s", text)
	}
	if batch || props.transaction || props.timed() {
		return core.Reject(core.CodeMessageIllegal,
			"the message is illegal: a message with a lite topic cannot be batched, transactional or delayed")
	}
	item.Lite = name
	return t.of.Lite.CheckQuota(t.topic.Name, name)
}
