package server

import (
	"net/http"
	"net/netip"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
)

// permissions checks the signed-in user's permissions. If sign-in is not required, everything is allowed.
type permissions struct {
	users People // may be nil
}

// mayRead returns an error unless the user may read the topic's messages.
func (s *permissions) mayRead(r *http.Request, topic []byte) error {
	user := userOf(r)
	if user == nil {
		return nil
	}
	if t := teamOf(r.Context()); t != nil {
		return t.require(RightRead, api.KindTopic, string(topic))
	}
	if err := s.users.MayRead(user.Name, topic, addrOf(r)); err != nil {
		return mayNotRead(clip(err.Error()))
	}
	return nil
}

// maySend returns an error if the user may not send to the topic.
func (s *permissions) maySend(r *http.Request, topic string) error {
	user := userOf(r)
	if user == nil {
		return nil
	}
	if t := teamOf(r.Context()); t != nil {
		return t.require(RightSend, api.KindTopic, topic)
	}
	if err := s.users.MaySend(user.Name, []byte(topic), addrOf(r)); err != nil {
		return &problem{Status: http.StatusForbidden, Title: "you may not send to this topic",
			Detail: clip(err.Error()), Next: "ask for the Pub permission on the topic (contrail user allow)"}
	}
	return nil
}

func mayNotRead(detail string) error {
	return &problem{Status: http.StatusForbidden, Title: "you may not read messages of this topic", Detail: detail,
		Next: "ask for the Sub or Get permission on the topic (contrail user allow)"}
}

// mayReadNamed is mayRead for an optional topic parameter.
func (s *permissions) mayReadNamed(c echo.Context, topic string) error {
	if topic == "" {
		return nil
	}
	return s.mayRead(c.Request(), []byte(topic))
}

// maySearch is mayReadNamed for a search whose matches are checked one by one. A team user may also search the system
// topics that hold scheduled and half messages, because the trail returns only those of the user's topics.
func (s *permissions) maySearch(c echo.Context, topic string) error {
	if teamOf(c.Request().Context()) != nil && message.IsHoldingTopic(topic) {
		return nil
	}
	return s.mayReadNamed(c, topic)
}

// A changeCheck decides whether a user may make one kind of change to a named topic or consumer group.
type changeCheck struct {
	// cluster checks a user with cluster-wide access. It fails only if a policy denies the change.
	cluster func(users People, user, name string, from netip.Addr) error
	// team checks that a team user has a right on the topic or group.
	team func(t *teamScope, name string) error
}

func needs(rights Rights, kind string) func(*teamScope, string) error {
	return func(t *teamScope, name string) error { return t.require(rights, kind, name) }
}

var (
	changeTopic    = changeCheck{People.MayChangeTopic, needs(RightUpdate, api.KindTopic)}
	changeGroup    = changeCheck{People.MayChangeGroup, needs(RightUpdate, api.KindGroup)}
	changeMessages = changeCheck{People.MayChangeMessages, needs(RightSend|RightUpdate, api.KindTopic)}
	changeOffsets  = changeCheck{People.MayChangeTopic, (*teamScope).mayMoveOffsets}
)

// mayChange returns an error unless the user may make a change to the named resource.
func (s *permissions) mayChange(c echo.Context, check changeCheck, name string) error {
	user := userOf(c.Request())
	if user == nil {
		return nil
	}
	if t := teamOf(c.Request().Context()); t != nil {
		return check.team(t, name)
	}
	if err := check.cluster(s.users, user.Name, name, addrOf(c.Request())); err != nil {
		return &problem{Status: http.StatusForbidden, Title: "a policy denies this change", Detail: clip(err.Error()),
			Next: "ask a super user to revoke that policy (contrail user revoke)"}
	}
	return nil
}

// unlessDenied wraps the handler of a POST route so that the request is rejected if a policy denies changes to the
// topic or consumer group in its path. It returns h itself if the route has neither, or if it sends a message.
func (s *permissions) unlessDenied(path string, h echo.HandlerFunc) echo.HandlerFunc {
	param, check := "group", changeGroup
	switch {
	case strings.HasSuffix(path, "/send"): // needs Pub, which its handler checks
		return h
	case strings.Contains(path, ":topic"):
		param, check = "topic", changeTopic
	case !strings.Contains(path, ":group") || strings.HasPrefix(path, "/cluster/"): // under /cluster/, :group is a broker group
		return h
	}
	return func(c echo.Context) error {
		name, err := pathParam(c, param)
		if err == nil {
			err = s.mayChange(c, check, name)
		}
		if err != nil {
			return err
		}
		return h(c)
	}
}
