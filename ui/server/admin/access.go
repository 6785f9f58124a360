package admin

import (
	"fmt"
	"net/http"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

func Access(c *call.Call, _ *call.None) (*api.Access, error) {
	if c.Access == nil {
		return &api.Access{Mode: "off"}, nil
	}
	return new(c.Access.Access()), nil
}

type rightQuery struct {
	User     string `query:"user" doc:"User name."`
	Resource string `query:"resource" doc:"Resource, such as Topic:orders."`
	Action   string `query:"action" doc:"Action, such as Pub."`
	From     string `query:"from" doc:"IP address of the client."`
}

func AccessRight(c *call.Call, in *rightQuery) (*api.AccessRight, error) {
	if c.Access == nil {
		return &api.AccessRight{Allowed: true, Why: "access control is off"}, nil
	}
	r, err := c.Access.May(in.User, in.Resource, in.Action, in.From)
	if err != nil {
		return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid query",
			Detail: fmt.Sprintf("query %q: %v", problem.Clip(c.Request.URL.RawQuery), err), Next: "correct the query"}
	}
	return &r, nil
}

var errAccessOff = &problem.Problem{Status: http.StatusConflict, Title: "access control is off", Detail: "there are no users",
	Next: "set access.mode to enable it"}

// mayChangeUsers admits only super users, because other administrators could otherwise grant themselves everything.
func mayChangeUsers(c *call.Call) error {
	if c.Access == nil {
		return errAccessOff
	}
	if c.People == nil {
		return &problem.Problem{
			Status: http.StatusConflict, Title: "users cannot be changed in the console yet",
			Detail: "the console requires no sign-in until access.mode is enforce, so anyone could create a user and keep its rights",
			Next:   "run contrail user as a super user",
		}
	}
	if p := c.User; p != nil && !p.Super {
		return &problem.Problem{Status: http.StatusForbidden, Title: "only super users can change users", Detail: "user " + p.Name,
			Next: "ask a super user to make the change"}
	}
	return nil
}

func ChangeAccess(c *call.Call, in *call.UserPath, b *api.AccessChange) (*api.AccessChanged, error) {
	user := in.User
	if err := mayChangeUsers(c); err != nil {
		return nil, err
	}
	before := userValues(c.Access.Access().Users, user)
	done, err := c.Access.ChangeAccess(c.Actor(), user, *b)
	auditUser(c, b.Act, before, userValues(c.Access.Access().Users, user), done.Secret != "")
	c.LogAction("access "+b.Act, err, "user", user, "resource", b.Resource)
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	return &done, nil
}

// MaxUsersBytes exceeds the size of the largest set of users that the cluster can store.
const MaxUsersBytes = 4 << 20

// ApplyUsers needs a super user only if something would change, so that others can apply a file that lists the users
// as they are.
func ApplyUsers(c *call.Call, _ *call.None, b *api.ApplyUsers) (*api.UsersApplied, error) {
	if c.Access == nil {
		return nil, errAccessOff
	}
	done, err := c.Access.ApplyUsers(c.Actor(), &api.ApplyUsers{Users: b.Users, DryRun: true})
	if err == nil && len(done.Changes) > 0 {
		if err := mayChangeUsers(c); err != nil {
			return nil, err
		}
		if !b.DryRun {
			before := c.Access.Access().Users
			done, err = c.Access.ApplyUsers(c.Actor(), b)
			auditUsers(c, done.Changes, before, c.Access.Access().Users)
			c.LogAction("access apply", err, "users", len(done.Changes))
		}
	}
	if err != nil {
		return nil, problem.ChangeProblem(err)
	}
	return &done, nil
}
