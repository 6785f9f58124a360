package server

import (
	"cmp"
	"net/http"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// A permission is checked before an operation's handler runs. The handler checks the names in the request's body
// and query. If sign-in is not required, every request has every user's rights.
type permission struct {
	users   audience
	changes bool   // whether a read-only console rejects it
	subject string // the kind of resource in the path that the user must be allowed to change, or ""
	superTo string // if not empty, it needs a super user, and this names the action
	also    func(*call.Call) error
}

type audience int

const (
	nobody   audience = iota
	everyone          // even without signing in
	viewers
	changers // users who may make changes
)

// The permissions of the operations.
var (
	anyone        = permission{users: everyone}
	view          = permission{users: viewers}
	readAuditLog  = permission{users: viewers, superTo: "read the audit log"}
	manageTokens  = permission{users: viewers, changes: true, also: signin.MayManageTokens}
	tryChange     = permission{users: changers}
	update        = permission{users: changers, changes: true}
	updateGroup   = permission{users: changers, changes: true, subject: api.KindGroup}
	updateTopic   = permission{users: changers, changes: true, subject: api.KindTopic}
	updateMasking = permission{users: changers, changes: true, superTo: "change masking rules"}
	migrate       = permission{users: changers, changes: true, superTo: "run a migration"}
	updateTeams   = permission{users: changers, changes: true, superTo: "change teams"}
)

// admit returns an error unless the operation is for the user's kind of account.
func admit(c *call.Call, op *Operation) error {
	user, readOnly := c.User, &problem.Problem{Status: http.StatusForbidden, Title: "you have read-only access"}
	switch {
	case user == nil:
		return nil
	case op.needs.users == changers && user.IsLimitedByToken:
		readOnly.Detail, readOnly.Next = "token "+user.TokenID+" of user "+user.Name, "use a token that may make changes"
		return readOnly
	case op.needs.users == changers && !user.MayChange:
		on := "the cluster"
		if user.Restricted {
			on = "your topics and consumer groups"
		}
		readOnly.Detail, readOnly.Next = "user "+user.Name, "ask for the Update permission on "+on+" (contrail user allow)"
		return readOnly
	case user.Restricted && op.teams != forTeams:
		return teams.NotForTeams(user)
	case op.needs.superTo != "" && !user.Super:
		return &problem.Problem{Status: http.StatusForbidden, Title: "only super users can " + op.needs.superTo,
			Detail: "user " + user.Name, Next: "ask a super user"}
	}
	return nil
}

// authorize checks the rest of the operation's permission, which depends on the user's scope and on this node.
func authorize(c *call.Call, op *Operation) error {
	need := &op.needs
	for _, p := range op.Parameters {
		if need.subject != "" && p.resource == need.subject {
			name, err := p.inPath(c.Echo)
			if err := cmp.Or(err, c.MayChange(call.ChangeOf[need.subject], name)); err != nil {
				return err
			}
		}
	}
	if need.also != nil {
		if err := need.also(c); err != nil {
			return err
		}
	}
	if reason := c.ReadOnlyReason(); need.changes && reason != "" {
		return problem.ReadOnlyError(reason)
	}
	return nil
}
