package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// CancelScheduled asks the broker group that the handle names.
func CancelScheduled(groups []inspect.BrokerGroup, topic, handle string, more ...rpc.Field) error {
	name, err := service.RecallBroker(handle)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(groups, func(g inspect.BrokerGroup) bool { return g.Name == name })
	if i < 0 {
		return &Refusal{Code: service.CodeInvalidParameter,
			Text: fmt.Sprintf("the handle is of broker group %.127q, which is not among %v", name, GroupNames(groups))}
	}
	_, err = AskGroup(&groups[i], wire.RecallMessage, nil, append(more, rpc.Field{Name: "topic", Value: topic},
		rpc.Field{Name: "recallHandle", Value: handle})...)
	return err
}

func Decide(g *inspect.BrokerGroup, decision string, offset, position int64, more ...rpc.Field) error {
	_, err := AskGroup(g, wire.DecideTransaction, nil, append(more, rpc.Field{Name: "decision", Value: decision},
		rpc.Field{Name: "halfOffset", Value: strconv.FormatInt(offset, 10)},
		rpc.Field{Name: "position", Value: strconv.FormatInt(position, 10)})...)
	return err
}

// Resend is how dead letters are resent.
type Resend struct {
	Again  bool
	By     string
	Change *inspect.LetterChange // nil: the copy is as the letter
}

func ResendLetter(g *inspect.BrokerGroup, group string, offset int64, r Resend) (one inspect.Resent, err error) {
	code, body := int32(wire.ResendDeadLetter), []byte(nil)
	fields := []rpc.Field{{Name: "consumerGroup", Value: group}, Number("offset", uint64(offset)),
		{Name: "again", Value: strconv.FormatBool(r.Again)}, {Name: "by", Value: r.By}}
	if r.Change != nil {
		change, err := json.Marshal(r.Change)
		if err != nil {
			return one, err
		}
		code, body = wire.ResendChanged, r.Change.Body
		fields = append(fields, rpc.Field{Name: "change", Value: string(change)})
	}
	b, err := AskGroup(g, code, body, fields...)
	if err == nil {
		err = json.Unmarshal(b, &one)
	}
	return one, err
}

// Moved is one queue as it is shown.
type Moved struct {
	BrokerGroup string `json:"brokerGroup"`
	service.ResetPlace
}

func ResetFields(group, topic string, queue int32, millis, offset int64) []rpc.Field {
	return []rpc.Field{
		{Name: "group", Value: group}, {Name: "topic", Value: topic}, {Name: "isForce", Value: "true"},
		{Name: "timestamp", Value: strconv.FormatInt(millis, 10)},
		{Name: "queueId", Value: strconv.Itoa(int(queue))}, {Name: "offset", Value: strconv.FormatInt(offset, 10)},
	}
}

// planReset asks all broker groups what would be done; with is those that have the topic and the group.
func (a *Client) PreviewReset(groups []inspect.BrokerGroup, fields []rpc.Field) (plan []Moved,
	with []inspect.BrokerGroup,
	err error) {
	var missing error
	for i := range groups {
		b, err := AskGroup(&groups[i], wire.ResetOffset, nil,
			append(fields, rpc.Field{Name: "_ctrlPlan", Value: "true"})...)
		var no *Refusal
		if errors.As(err, &no) &&
			(no.Code == service.CodeTopicNotExist || no.Code == service.CodeSubscriptionGroupMissing) {
			missing = err
			continue
		}
		var places []service.ResetPlace
		if err == nil {
			err = json.Unmarshal(b, &places)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", groups[i].Name, err)
		}
		for _, p := range places {
			plan = append(plan, Moved{groups[i].Name, p})
		}
		with = append(with, groups[i])
	}
	if len(with) == 0 {
		return nil, nil, missing
	}
	return plan, with, nil
}
