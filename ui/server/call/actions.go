package call

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func (c *Call) ReadOnlyReason() string {
	if c.Cluster == nil && c.Operator == nil {
		return sources.NotConnected
	}
	return c.NoChanges
}

// RequireOperator returns o, or an error if it is nil.
func RequireOperator(o sources.Operator) (sources.Operator, error) {
	if o == nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the broker is unavailable",
			Detail: sources.NotConnected, Next: "use the console of a broker node"}
	}
	return o, nil
}

// BrokerGroups returns the names of the broker groups known to this node.
func BrokerGroups(b sources.Broker) (names []string) {
	for _, g := range b.InspectNode().Groups {
		names = append(names, g.Name)
	}
	return names
}

// LogAction logs an action with its user and outcome. args holds additional key-value pairs for the log, in which long
// strings are truncated. They also become details of the request's audit record, so they must not contain secrets.
func (c *Call) LogAction(act string, err error, args ...any) {
	audited.AuditOf(c.Request).AddDetails(args...)
	args = append([]any{"id", audited.RequestIDOf(c.Request), "act", act, "by", c.Actor()}, args...)
	for i, v := range args {
		if text, ok := v.(string); ok {
			args[i] = problem.Clip(text)
		}
	}
	if err != nil {
		c.Log.Warn("console: action failed", append(args, "err", problem.Clip(err.Error()))...)
		return
	}
	c.Log.Info("console: action performed", args...)
}

// Actor returns the name under which an action is recorded: the user's name or, if sign-in is not required, "console"
// and the client's address.
func (c *Call) Actor() string {
	if p := c.User; p != nil {
		return p.Name
	}
	return "console, " + sources.AddrOf(c.Request).String()
}

// ResponseCode returns the RocketMQ code with which the broker rejected a request, or 0 if err is
// not a rejection.
func ResponseCode(err error) int {
	var rejected interface{ ResponseCode() int }
	if errors.As(err, &rejected) {
		return rejected.ResponseCode()
	}
	return 0
}

// Required returns an error if a field is empty or too long.
func Required(name, value string) error {
	if value == "" || len(value) > MaxTextBytes {
		return problem.BadParam(name, value, fmt.Sprintf("1 to %d bytes, got %d", MaxTextBytes, len(value)))
	}
	return nil
}

// CheckCount returns an error if a list is empty or has more than limit entries.
func CheckCount(name string, n, limit int) error {
	if n < 1 || n > limit {
		return problem.BadParam(name, Itoa(n), fmt.Sprintf("1 to %d entries per request", limit))
	}
	return nil
}

// FindGroup returns a consumer group that the user sees.
func (c *Call) FindGroup(name string) (inspect.Group, error) {
	g, ok := c.Broker.InspectGroup(name)
	if !ok {
		return g, problem.NotFound("no such consumer group", name)
	}
	return g, nil
}

// TopicsOf returns the topics that a group reads, except its retry topics.
func TopicsOf(g *inspect.Group) (topics []string) {
	for _, q := range g.Queues {
		if !strings.HasPrefix(q.Topic, trail.RetryPrefix) {
			topics = append(topics, q.Topic)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
