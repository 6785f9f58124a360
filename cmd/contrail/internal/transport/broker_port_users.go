package transport

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/ui/api"
)

func (p *brokerPort) Users() (all []api.AccessUser, err error) {
	var users []struct {
		Name   string   `json:"username"`
		Type   string   `json:"userType"`
		Status string   `json:"userStatus"`
		Teams  []string `json:"teams"`
	}
	if err := p.get(wire.ListUsers, &users); err != nil {
		return nil, err
	}
	var acls []admin.UserPolicies
	if err := p.get(wire.ListACLs, &acls); err != nil {
		return nil, err
	}
	policies := map[string][]api.AccessPolicy{}
	for _, acl := range acls {
		for _, list := range acl.Policies {
			for _, e := range list.Entries {
				policies[acl.Subject] = append(policies[acl.Subject], api.AccessPolicy{Resource: e.Resource, Actions: e.Actions,
					From: e.From, Deny: strings.EqualFold(e.Decision, api.AccessDeny), Default: list.Type == "Default"})
			}
		}
	}
	for _, u := range users {
		all = append(all, api.AccessUser{Name: u.Name, Super: u.Type == "Super", Disabled: u.Status == api.AccessDisable,
			Teams: u.Teams, Policies: policies["User:"+u.Name]})
	}
	return all, nil
}

func (p *brokerPort) ChangeUser(name string, c UserChange) (generated string, err error) {
	user := rpc.Field{Name: "username", Value: name}
	subject := rpc.Field{Name: "subject", Value: "User:" + name}
	switch c.Act {
	case api.AccessCreate, api.AccessSecret:
		return p.putSecret(user, c)
	case api.AccessEnable, api.AccessDisable:
		return "", p.send(admin.Do, wire.UpdateUser, map[string]string{"userStatus": c.Act}, user)
	case api.AccessTeams:
		teams := append([]string{}, c.Teams...) // null would leave the teams as they are
		return "", p.send(admin.Do, wire.UpdateUser, map[string][]string{"teams": teams}, user)
	case api.AccessDelete:
		_, err := admin.Do(p.Addr, wire.DeleteUser, nil, user)
		return "", err
	case api.AccessAllow, api.AccessDeny:
		list := admin.PolicyList{Type: "Custom"}
		for _, r := range c.Resources {
			list.Entries = append(list.Entries, admin.Policy{Resource: r, Actions: c.Actions, From: c.From, Decision: c.Act})
		}
		body := map[string][]admin.PolicyList{"policies": {list}}
		return "", p.send(admin.Do, wire.CreateACL, body, subject, rpc.Field{Name: "add", Value: "true"})
	case api.AccessRevoke:
		for _, r := range c.Resources {
			if _, err := admin.Do(p.Addr, wire.DeleteACL, nil, subject, rpc.Field{Name: "resource", Value: r}); err != nil {
				return "", err
			}
		}
		return "", nil
	}
	return "", fmt.Errorf("unknown change %q", c.Act)
}

// putSecret creates a user, or changes its secret.
func (p *brokerPort) putSecret(user rpc.Field, c UserChange) (generated string, err error) {
	if c.Secret == "" {
		generated = rand.Text()
		c.Secret = generated
	}
	body := map[string]any{"password": c.Secret}
	if c.Act == api.AccessSecret {
		return generated, p.send(admin.DoEncrypted, wire.UpdateUser, body, user)
	}
	body["userType"] = "Normal"
	if c.Super {
		body["userType"] = "Super"
	}
	if len(c.Teams) > 0 {
		body["teams"] = c.Teams
	}
	return generated, p.send(admin.DoEncrypted, wire.CreateUser, body, user)
}

// A sender is admin.Do or admin.DoEncrypted.
type sender func(addr string, code int32, body []byte, fields ...rpc.Field) ([]byte, error)

// send sends a request with body encoded as JSON.
func (p *brokerPort) send(do sender, code int32, body any, fields ...rpc.Field) error {
	b, err := json.Marshal(body)
	if err != nil {
		return err
	}
	_, err = do(p.Addr, code, b, fields...)
	return err
}
