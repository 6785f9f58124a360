package remoting

import (
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

const changeTimeout = 10 * time.Second

// updateTopic handles UPDATE_AND_CREATE_TOPIC. The attributes field is a comma-separated list in which "+k=v" sets an
// attribute and "-k" removes one. The field _ctrlChecked is a Contrail extension: if it is true, changes that would
// leave messages unreadable are rejected. The response is written once the name servers know about the topic.
func updateTopic(c *conn, call *rpc.Call, f *wire.Frame) {
	start := time.Now()
	err := c.changeTopic(f)
	c.s.svc.Admin.ObserveTopicChange(start, f.String("topic"), err)
	if err != nil {
		c.reject(call, err)
		return
	}
	t, _ := c.s.svc.Admin.Topic(f.String("topic"))
	notes := t.IgnoredAttributes()
	for _, code := range setting.Topics.Cautions(nil, &t) {
		if code != setting.WarnNoDedupWindow { // already among the notes
			notes = append(notes, setting.Explain(code))
		}
	}
	call.Respond(service.CodeSuccess, strings.Join(notes, "; "), nil)
}

func (c *conn) changeTopic(f *wire.Frame) *service.Error {
	a := args{f: f}
	t := catalog.NewTopic(f.String("topic"), 0)
	t.ReadQueues, t.WriteQueues = a.int32("readQueueNums", 16), a.int32("writeQueueNums", 16)
	t.Perm, t.SysFlag, t.Order = a.int32("perm", 6), a.int32("topicSysFlag", 0), f.Bool("order", false)
	err := a.parseError()
	if err == nil && c.s.svc.IsSystemTopic(t.Name) {
		err = service.Reject(service.CodeInvalidParameter, "the topic[%s] is conflict with system topic.", t.Name)
	}
	if err == nil {
		old, exists := c.s.svc.Admin.Topic(t.Name)
		if !exists && !fromContrail(f) {
			old = c.s.svc.Admin.BaseTopic(t.Name)
		}
		t.Attributes, err = changeAttributes(setting.Topics, old.Attributes, parseAttributes(f.String("attributes")))
	}
	if err == nil && fromContrail(f) {
		err = c.s.svc.Admin.CheckQueues(t, c.viewer().SeesGroup)
	} else if err == nil && strings.Contains(f.String("attributes"), catalog.ReserveTime) { // Contrail's tools resend all attributes
		c.s.svc.Admin.HonorReserveTime(&t)
	}
	if err == nil && !f.Bool(inspect.KeysMayMove, false) {
		err = c.s.svc.CheckOrder(&t)
	}
	if err != nil {
		return err
	}
	ctx, cancel := c.changeContext(f)
	defer cancel()
	return c.s.svc.Admin.PutTopic(ctx, t)
}

// parseAttributes splits a list of changes such as "+k=v,-k". Of several changes to one attribute, the last counts.
func parseAttributes(text string) map[string]string {
	changes := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		key, value, _ := strings.Cut(part, "=")
		for _, sign := range []string{"", "+", "-"} {
			delete(changes, sign+strings.TrimLeft(key, "+-"))
		}
		changes[key] = value
	}
	return changes
}
