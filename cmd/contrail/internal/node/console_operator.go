package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/messages"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

// consoleOperator performs the console's actions. Like the commands, it sends changes to the
// leaders through the broker port.
type consoleOperator struct {
	broker *view.Broker
	admin.Client
}

func (n *node) consoleOperator() consoleOperator {
	return consoleOperator{n.view, admin.Client{Addr: n.groups.OwnAddr()}}
}

// As implements server.Operator.
func (c consoleOperator) As(user string) server.Operator {
	c.By = user
	return c
}

// Definitions and the following methods implement server.Definer.
func (c consoleOperator) Definitions(withDefaults bool, only ...string) (api.Definitions, error) {
	return c.Manager().Definitions(withDefaults, only...)
}

func (c consoleOperator) StoredTopic(name string) (map[string]string, error) {
	return storedSettings(c, admin.TopicSettings, name)
}

func (c consoleOperator) StoredGroup(name string) (map[string]string, error) {
	return storedSettings(c, admin.ConsumerSettings, name)
}

// storedSettings returns the result of read for all broker groups, with each value as JSON.
func storedSettings[T any](c consoleOperator, read func([]inspect.BrokerGroup, string) (map[string]T, string, error),
	name string) (map[string]string, error) {
	groups, err := c.Groups(nil)
	if err != nil {
		return nil, err
	}
	has, _, err := read(groups, name)
	if err != nil {
		return nil, err
	}
	encoded := map[string]string{}
	for broker, settings := range has {
		text, err := json.Marshal(&settings)
		if err != nil {
			return nil, err
		}
		encoded[broker] = string(text)
	}
	return encoded, nil
}

func (c consoleOperator) PlanApply(r *api.ApplyDefinitions) ([]manage.Step, error) {
	return c.Manager().PlanApply(r)
}

func (c consoleOperator) PlanDelete(r *api.DeleteDefinitions) ([]manage.Step, error) {
	return c.Manager().PlanDelete(r)
}

// groupNamed returns the broker group with the given name.
func (c consoleOperator) groupNamed(name string) (*inspect.BrokerGroup, error) {
	g, err := c.Groups([]string{name})
	if err != nil {
		return nil, err
	}
	return &g[0], nil
}

// DeadLetters and the following methods implement server.Operator.
func (c consoleOperator) DeadLetters(broker, group string, from int64, limit int) (list inspect.DeadLetterList,
	err error) {
	b := c.broker.Groups.Find(broker)
	if b == nil {
		return list, fmt.Errorf("broker group %q is not in this cluster", broker)
	}
	list, err = groups.ReadDeadLetters.From(context.Background(), c.broker.Groups, b, groups.Args{Group: group, From: from, Limit: limit})
	if rejected, ok := errors.AsType[*service.Error](err); ok {
		return list, &admin.BrokerError{Code: rejected.Code, Text: rejected.Text}
	}
	if err != nil { // with this code, a list continues with the other broker groups, and names this one as omitted
		return list, &admin.BrokerError{Code: service.CodeSubscriptionGroupMissing, Text: err.Error()}
	}
	return list, nil
}

func (c consoleOperator) Resend(group string, l api.LetterRef, change *inspect.LetterChange, again bool,
	by string) (inspect.Resent, error) {
	g, err := c.groupNamed(l.Broker)
	if err != nil {
		return inspect.Resent{}, err
	}
	return admin.ResendLetter(g, group, l.Offset, admin.Resend{Again: again, By: by, Change: change})
}

func (c consoleOperator) PlanReset(group, topic string, queue int32, millis, offset int64) (targets []api.ResetPlace,
	err error) {
	groups, err := c.Groups(nil)
	if err != nil {
		return nil, err
	}
	plan, _, err := c.PreviewReset(groups, admin.ResetFields(group, topic, queue, millis, offset))
	for _, p := range plan {
		targets = append(targets, api.ResetPlace{
			Broker: p.BrokerGroup, Topic: topic, QueueID: p.QueueID, Committed: p.Committed, To: p.To, Min: p.Min,
			Max: p.Max, Again: p.Again, Skipped: p.Skipped,
			Oldest: p.Oldest, Newest: p.Newest, Unsubscribed: p.Unsubscribed,
		})
	}
	return targets, err
}

func (c consoleOperator) Reset(group string, to api.ResetTo) error {
	g, err := c.groupNamed(to.Broker)
	if err == nil {
		_, err = admin.RequestGroup(g, wire.ResetOffset, nil,
			append(admin.ResetFields(group, to.Topic, to.QueueID, -1, to.Offset), c.Actor())...)
	}
	return err
}

func (c consoleOperator) CloneOffsets(from, to, topic string) (done []string, err error) {
	groups, err := c.Groups(nil)
	if err != nil {
		return nil, err
	}
	for i := range groups {
		_, err := admin.RequestGroup(&groups[i], wire.CloneGroupOffset, nil, rpc.Field{Name: "srcGroup", Value: from},
			rpc.Field{Name: "destGroup", Value: to}, rpc.Field{Name: "topic", Value: topic}, c.Actor())
		if err != nil {
			return done, fmt.Errorf("%s: %w (offsets were already cloned in %d of %d broker groups)", groups[i].Name, err, len(done),
				len(groups))
		}
		done = append(done, groups[i].Name)
	}
	return done, nil
}

func (c consoleOperator) Scheduled(limit int) (inspect.ScheduledList, error) {
	return c.broker.InspectScheduled(limit)
}

// Cancel cancels a scheduled message. A rejection with a known reason, such as a message that was
// already delivered, is returned as an outcome rather than an error.
func (c consoleOperator) Cancel(topic, handle string) (api.Cancelled, error) {
	groups, err := c.Groups(nil)
	if err == nil {
		err = admin.CancelScheduled(groups, topic, handle, c.Actor())
	}
	var r *admin.BrokerError
	if errors.As(err, &r) && r.Reason != "" {
		return api.Cancelled{Outcome: r.Reason, Text: r.Text}, nil
	}
	var bad *service.Error
	switch {
	case errors.As(err, &bad):
		return api.Cancelled{}, &admin.BrokerError{Code: service.CodeInvalidParameter, Text: bad.Text}
	case err != nil:
		return api.Cancelled{}, err
	}
	return api.Cancelled{Outcome: service.RecallCancelled}, nil
}

// Send sends a test message to the topic.
func (c consoleOperator) Send(topic string, m *api.SendMessage) (api.SentMessage, error) {
	d := messages.Draft{Keys: m.Keys, Tag: m.Tag, OrderedBy: m.MessageGroup, LiteTopic: m.LiteTopic,
		Priority: m.Priority,
		Delay:    time.Duration(m.DelayMillis) * time.Millisecond}
	for name, value := range m.Properties {
		d.Properties = append(d.Properties, name+"="+value)
	}
	s, err := messages.Send(messages.Cluster{Broker: c.Addr}, topic, "contrail-console", d, []byte(m.Body))
	var rejected *admin.BrokerError
	if err != nil && !errors.Is(err, messages.ErrNoResponse) && !errors.As(err, &rejected) { // the message was never sent
		err = &admin.BrokerError{Code: service.CodeInvalidParameter, Text: err.Error()}
	}
	return api.SentMessage{ID: s.ID, Broker: s.BrokerGroup, QueueID: s.Queue, QueueOffset: s.Offset,
		RecallHandle: s.RecallHandle}, err
}

func (c consoleOperator) Transactions(group string, limit int) inspect.TransactionList {
	return c.broker.InspectTransactions(group, limit)
}

func (c consoleOperator) Decide(d *api.DecideTransaction) error {
	g, err := c.groupNamed(d.Broker)
	if err == nil {
		err = admin.Decide(g, d.Decision, d.Offset, d.Position, c.Actor())
	}
	return err
}

func (c consoleOperator) ConsumeDirectly(id string, v *api.VerifyMessage) ([]byte, error) {
	g, err := c.groupNamed(v.Broker)
	if err != nil {
		return nil, err
	}
	return admin.RequestGroup(g, wire.ConsumeDirectly, nil, rpc.Field{Name: "consumerGroup", Value: v.Group},
		rpc.Field{Name: "clientId", Value: v.Client},
		rpc.Field{Name: "msgId", Value: id}, rpc.Field{Name: "topic", Value: v.Topic},
		rpc.Field{Name: "brokerName", Value: v.Broker}, c.Actor())
}

// RunningInfo tries each broker group in turn, because the client may not be connected to all of them. As in RocketMQ,
// a broker responds with a system error if the client is not connected to it.
func (c consoleOperator) RunningInfo(a *api.AskRunning) (response []byte, err error) {
	groups, err := c.Groups(nil)
	for i := range groups {
		response, err = admin.RequestGroup(&groups[i], wire.ConsumerRunningInfo, nil,
			rpc.Field{Name: "consumerGroup", Value: a.Group}, rpc.Field{Name: "clientId", Value: a.Client},
			rpc.Field{Name: "jstackEnable", Value: strconv.FormatBool(a.Stacks)})
		var r *admin.BrokerError
		if err == nil || !errors.As(err, &r) || r.Code != service.CodeSystemError {
			break
		}
	}
	return slices.Clone(response), err
}

// forgetWait is how long a deletion waits for forgetDeleted. It is below the timeouts of RocketMQ's tools.
const forgetWait = 2 * time.Second

// forgetDeleted implements remoting.Options.Deleted. A failure leaves the descriptions until the deletion is repeated.
func (n *node) forgetDeleted(kind string, names []string, by string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := n.consoleOperator().Manager().Forget(context.Background(), &n.objects, kind, names, by); err != nil {
			n.log.Warn("cannot delete the description of a deleted "+kind+"; repeat the deletion", "name", names[0], "names", len(names), "err", err)
		}
	}()
	select {
	case <-done:
	case <-time.After(forgetWait):
	}
}
