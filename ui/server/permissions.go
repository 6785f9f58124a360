package server

import (
	"net/http"
	"net/netip"
	"strings"

	"github.com/labstack/echo/v4"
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

// mayChange returns an error if a policy denies changes to the named resource. check is usually one of the
// MayChange methods of People.
func (s *permissions) mayChange(c echo.Context, check func(People, string, string, netip.Addr) error, name string) error {
	user := userOf(c.Request())
	if user == nil {
		return nil
	}
	if err := check(s.users, user.Name, name, addrOf(c.Request())); err != nil {
		return &problem{Status: http.StatusForbidden, Title: "a policy denies this change", Detail: clip(err.Error()),
			Next: "ask a super user to revoke that policy (contrail user revoke)"}
	}
	return nil
}

// unlessDenied wraps the handler of a POST route so that the request is rejected if a policy denies changes to the
// topic or consumer group in its path. It returns h itself if the route has neither, or if it sends a message.
func (s *permissions) unlessDenied(path string, h echo.HandlerFunc) echo.HandlerFunc {
	param, check := "group", People.MayChangeGroup
	switch {
	case strings.HasSuffix(path, "/send"): // needs Pub, which its handler checks
		return h
	case strings.Contains(path, ":topic"):
		param, check = "topic", People.MayChangeTopic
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
