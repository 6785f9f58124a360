package remoting

import (
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// inspectTopics handles a Contrail extension that returns a list of inspect.TopicPreview. Without a topic
// field, it lists all topics of this broker group without their queues. With one, it returns that
// topic with its queues, or an empty list if it does not exist. The field inspect.PreviewKeepFor needs a topic.
func inspectTopics(c *conn, call *rpc.Call, f *wire.Frame) {
	list, a := []inspect.TopicPreview{}, args{f: f}
	keepFor := min(a.int(inspect.PreviewKeepFor, -1), catalog.MaxKeepFor.Milliseconds())
	err := a.parseError()
	if name := f.String("topic"); name == "" {
		for _, t := range c.s.svc.Inspect.Topics() {
			list = append(list, inspect.TopicPreview{Topic: t})
		}
	} else if t, ok := c.s.svc.Inspect.Topic(name); ok {
		list = append(list, inspect.TopicPreview{Topic: t})
		if f.Bool(inspect.PreviewOrder, false) {
			list[0].OrderRisks = c.s.svc.OrderRisks(name)
		}
		if err == nil && keepFor >= 0 {
			list[0].Expiry, err = c.s.svc.Inspect.PreviewExpiry(name, time.Duration(keepFor)*time.Millisecond)
		}
	}
	if err != nil {
		c.reject(call, err)
		return
	}
	if len(list) > 0 && f.Bool(inspect.PreviewDeletion, false) {
		c.s.svc.Inspect.PreviewDeletion(list)
	}
	call.JSON(restrictPreviews(c.viewer(), list))
}

// restrictPreviews removes the topics and consumer groups that v does not see.
func restrictPreviews(v *access.Viewer, all []inspect.TopicPreview) []inspect.TopicPreview {
	visible := all[:0]
	for _, t := range all {
		if t.Expiry != nil {
			t.Expiry.Restrict(v)
		}
		if t.Topic.Restrict(v) {
			visible = append(visible, t)
		}
	}
	return visible
}

func inspectTopicsNeeds(n *needs, f *wire.Frame) {
	if name := f.Get("topic"); len(name) > 0 {
		n.topic(name, access.Get)
		return
	}
	ofAllTopics(n, f)
}
