package call

import (
	"net/http"
	"net/netip"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// MayRead returns an error unless the user may read the topic's messages.
func (c *Call) MayRead(topic []byte) error {
	user := c.User
	if user == nil {
		return nil
	}
	if t := c.Team; t != nil {
		return t.Require(sources.RightRead, api.KindTopic, string(topic))
	}
	if err := c.People.MayRead(user.Name, topic, sources.AddrOf(c.Request)); err != nil {
		return MayNotRead(problem.Clip(err.Error()))
	}
	return nil
}

// MaySend returns an error if the user may not send to the topic.
func (c *Call) MaySend(topic string) error {
	user := c.User
	if user == nil {
		return nil
	}
	if t := c.Team; t != nil {
		return t.Require(sources.RightSend, api.KindTopic, topic)
	}
	if err := c.People.MaySend(user.Name, []byte(topic), sources.AddrOf(c.Request)); err != nil {
		return &problem.Problem{Status: http.StatusForbidden, Title: "you may not send to this topic",
			Detail: problem.Clip(err.Error()), Next: "ask for the Pub permission on the topic (contrail user allow)"}
	}
	return nil
}

func MayNotRead(detail string) error {
	return &problem.Problem{Status: http.StatusForbidden, Title: "you may not read messages of this topic", Detail: detail,
		Next: "ask for the Sub or Get permission on the topic (contrail user allow)"}
}

// MayReadNamed is MayRead for an optional topic parameter.
func (c *Call) MayReadNamed(topic string) error {
	if topic == "" {
		return nil
	}
	return c.MayRead([]byte(topic))
}

// MaySearch is MayReadNamed for a search whose matches are checked one by one. A team user may also search the system
// topics that hold scheduled and half messages, because the trail returns only those of the user's topics.
func (c *Call) MaySearch(topic string) error {
	if c.Team != nil && message.IsHoldingTopic(topic) {
		return nil
	}
	return c.MayReadNamed(topic)
}

// A ChangeCheck decides whether a user may make one kind of change to a named topic or consumer group.
type ChangeCheck struct {
	// Cluster checks a user with cluster-wide access. It fails only if a policy denies the change.
	Cluster func(users sources.People, user, name string, from netip.Addr) error
	// Team checks that a team user has a right on the topic or group.
	Team func(t *teams.TeamScope, name string) error
}

func needs(rights sources.Rights, kind string) func(*teams.TeamScope, string) error {
	return func(t *teams.TeamScope, name string) error { return t.Require(rights, kind, name) }
}

var (
	ChangeTopic    = ChangeCheck{sources.People.MayChangeTopic, needs(sources.RightUpdate, api.KindTopic)}
	ChangeGroup    = ChangeCheck{sources.People.MayChangeGroup, needs(sources.RightUpdate, api.KindGroup)}
	ChangeMessages = ChangeCheck{sources.People.MayChangeMessages, needs(sources.RightSend|sources.RightUpdate, api.KindTopic)}
	ChangeOffsets  = ChangeCheck{sources.People.MayChangeTopic, (*teams.TeamScope).MayMoveOffsets}

	ChangeOf = map[string]ChangeCheck{api.KindTopic: ChangeTopic, api.KindGroup: ChangeGroup}
)

// MayChange returns an error unless the user may make a change to the named resource.
func (c *Call) MayChange(check ChangeCheck, name string) error {
	user := c.User
	if user == nil {
		return nil
	}
	if t := c.Team; t != nil {
		return check.Team(t, name)
	}
	if err := check.Cluster(c.People, user.Name, name, sources.AddrOf(c.Request)); err != nil {
		return &problem.Problem{Status: http.StatusForbidden, Title: "a policy denies this change", Detail: problem.Clip(err.Error()),
			Next: "ask a super user to revoke that policy (contrail user revoke)"}
	}
	return nil
}
