package consumption

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits on client responses.
const (
	maxClientResponseBytes = 8 << 20 // size of a whole response
	maxStackBytes          = 1 << 20 // stack traces beyond this are truncated
	maxRemarkBytes         = 16 << 10
)

// VerifyMessage has one client consume a message directly. The client really processes it, but no
// offset changes.
func VerifyMessage(c *call.Call, in *call.MessagePath, b *api.VerifyMessage) (*api.Verified, error) {
	id := string(in.ID)
	err := errors.Join(call.Required("consumerGroup", b.Group), call.Required("clientId", b.Client), call.Required("topic", b.Topic))
	if brokers := call.BrokerGroups(c.Broker); err == nil && !slices.Contains(brokers, b.Broker) {
		err = problem.BadParam("broker", b.Broker, problem.OneOf(brokers...))
	}
	if err == nil {
		err = mayVerify(c, id, b)
	}
	if err != nil {
		return nil, err
	}
	response, err := c.Operator.As(c.Actor()).ConsumeDirectly(id, b)
	c.LogAction("verify message", err, "message", id, "group", b.Group, "client", b.Client)
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	out, err := ParseConsumeResult(response)
	if err != nil {
		return nil, err
	}
	return &out, nil
}

// mayVerify checks the user's permissions for the consumer group and for every topic that the
// message may be in. The broker looks up an offset message ID by its position, regardless of the
// topic in the request.
func mayVerify(c *call.Call, id string, b *api.VerifyMessage) error {
	if err := c.MayChange(call.ChangeGroup, b.Group); err != nil {
		return err
	}
	if t := c.Team; t != nil {
		if err := cmp.Or(t.MayAsk(b.Group, b.Client), t.MayLookUp(c.Ctx, b.Broker, id)); err != nil {
			return err
		}
	}
	if _, position, err := message.ParseOffsetID(id); err == nil && c.User != nil {
		for _, raw := range c.Broker.MessagesAt(c.Ctx, position) {
			if err := c.MayRead(message.View(raw).Destination()); err != nil {
				return err
			}
		}
	}
	return c.MayRead([]byte(b.Topic))
}

// consumeResults lists the values of org.apache.rocketmq.remoting.protocol.body.CMResult in order.
// Java clients send the name, and Go clients the index.
var consumeResults = []string{"CR_SUCCESS", "CR_LATER", "CR_ROLLBACK", "CR_COMMIT", "CR_THROW_EXCEPTION",
	"CR_RETURN_NULL"}

// ParseConsumeResult decodes a ConsumeMessageDirectlyResult.
func ParseConsumeResult(response []byte) (api.Verified, error) {
	var r struct {
		Result     json.RawMessage `json:"consumeResult"`
		Remark     string          `json:"remark"`
		Order      bool            `json:"order"`
		AutoCommit bool            `json:"autoCommit"`
		Millis     int64           `json:"spentTimeMills"`
	}
	if err := decodeClientJSON(response, &r); err != nil {
		return api.Verified{}, err
	}
	out := api.Verified{Result: problem.Clip(strings.Trim(string(r.Result), `"`)), Remark: r.Remark, Order: r.Order,
		AutoCommit: r.AutoCommit, Millis: r.Millis}
	if n, err := strconv.Atoi(out.Result); err == nil && n >= 0 && n < len(consumeResults) {
		out.Result = consumeResults[n]
	}
	if len(out.Remark) > maxRemarkBytes {
		out.Remark = strings.ToValidUTF8(out.Remark[:maxRemarkBytes], "") + "…"
	}
	return out, nil
}

// A client that returns an empty response is queried up to emptyRetries times in total, EmptyWait apart.
const emptyRetries = 8

var EmptyWait = 2 * time.Second

// askRunningInfo requests a client's state, retrying while the response is empty. The Go client
// computes rates from two samples taken ten seconds apart. Until it has both, the rates are NaN,
// its JSON encoding fails, and it sends an empty response.
func askRunningInfo(c *call.Call, ctx context.Context, b *api.AskRunning) (response []byte, err error) {
	for range emptyRetries {
		response, err = c.Operator.RunningInfo(b)
		if err != nil || len(response) > 0 {
			return response, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(EmptyWait):
		}
	}
	return nil, nil
}

// ClientRunning returns a client's runtime state.
func ClientRunning(c *call.Call, _ *call.None, b *api.AskRunning) (*api.Running, error) {
	if err := errors.Join(call.Required("consumerGroup", b.Group), call.Required("clientId", b.Client)); err != nil {
		return nil, err
	}
	if err := c.MayChange(call.ChangeGroup, b.Group); err != nil {
		return nil, err
	}
	t := c.Team
	if t != nil {
		if err := t.MayAsk(b.Group, b.Client); err != nil {
			return nil, err
		}
	}
	response, err := askRunningInfo(c, c.Ctx, b)
	c.LogAction("ask client", err, "group", b.Group, "client", b.Client, "stacks", b.Stacks)
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	if len(response) == 0 {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the client has no statistics yet",
			Detail: "its response is empty; Go client 2.1.2 does this shortly after it starts consuming a topic",
			Next:   "try again in ten seconds"}
	}
	out, err := ParseRunningInfo(response)
	if err != nil {
		return nil, err
	}
	if t != nil {
		out.Queues = teams.Only(out.Queues, func(q *api.RunningQueue) bool { return t.SeesTopic(q.Topic) })
		out.Topics = teams.Only(out.Topics, func(one *api.RunningTopic) bool { return t.SeesTopic(one.Topic) })
	}
	if languageOf(c, b.Group, b.Client) == "GO" {
		clearProcessingTimes(&out)
	}
	return &out, nil
}

// languageOf returns a consumer's client language, or "" if it is unknown.
func languageOf(c *call.Call, group, client string) string {
	g, _ := c.Broker.InspectGroup(group)
	for i := range g.Members {
		if g.Members[i].ClientID == client {
			return g.Members[i].Language
		}
	}
	return ""
}

// clearProcessingTimes removes the processing times, because Go client 2.1 reports its pull latency
// in that field.
func clearProcessingTimes(r *api.Running) {
	for i := range r.Topics {
		r.Topics[i].ConsumeRT, r.Topics[i].Untimed = 0, true
	}
}

// decodeClientJSON decodes a client's response, enforcing the size limit.
func decodeClientJSON(response []byte, into any) error {
	err := errors.New("the response exceeds the limit of " + call.Itoa(maxClientResponseBytes) + " bytes: got " + call.Itoa(len(response)))
	if len(response) <= maxClientResponseBytes {
		err = json.Unmarshal(response, into)
	}
	if err != nil {
		return badClientResponse(err)
	}
	return nil
}

func badClientResponse(err error) error {
	if p, ok := errors.AsType[*problem.Problem](err); ok {
		return p
	}
	return &problem.Problem{Status: http.StatusBadGateway, Title: "cannot parse the client's response",
		Detail: problem.Clip(err.Error()), Next: "try another client", Cause: err}
}
