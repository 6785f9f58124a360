package backend

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server"
)

func (c Operator) ConsumeDirectly(id string, v *api.VerifyMessage) ([]byte, error) {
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
func (c Operator) RunningInfo(a *api.AskRunning) (response []byte, err error) {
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

// AskConsumer implements live.Analysis.Ask.
func (c Operator) AskConsumer(q findings.Question, stacks bool) (ledger.Report, error) {
	response, err := c.RunningInfo(&api.AskRunning{Group: q.Group, Client: q.Consumer, Stacks: stacks})
	var running api.Running
	if err == nil {
		running, err = server.ParseRunningInfo(response)
	}
	if err != nil {
		return ledger.Report{}, err
	}
	report := ledger.Report{Group: q.Group, Consumer: q.Consumer, AtMicros: time.Now().UnixMicro()}
	for _, one := range running.Queues {
		if !one.Dropped {
			report.Queues = append(report.Queues, ledger.Buffered{Messages: one.Cached, First: one.CachedMin, Removed: one.LastConsume,
				QueueRef: trail.QueueRef{Broker: one.Broker, Topic: one.Topic, QueueID: one.QueueID}})
		}
	}
	var millis, calls float64
	for _, t := range running.Topics {
		millis, calls = millis+t.ConsumeRT*(t.OKTPS+t.FailedTPS), calls+t.OKTPS+t.FailedTPS
		report.FailedPerSecond += t.FailedTPS
	}
	if calls > 0 {
		report.HandlerMicros = int64(millis / calls * 1000)
	}
	if stacks {
		report.Frame, _, report.Threads = ledger.HandlerFrame(running.Stacks, q.Group)
	}
	return report, nil
}
