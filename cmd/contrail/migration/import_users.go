package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

// listedUser is RocketMQ's UserInfo. Apache brokers include the secret for any caller that may list users.
type listedUser struct {
	Name   string `json:"username"`
	Secret string `json:"password,omitempty"`
	Type   string `json:"userType"`
	Status string `json:"userStatus"`
}

// userSet holds a cluster's users and their policies, by user name.
type userSet struct {
	users    map[string]listedUser
	policies map[string]admin.UserPolicies
}

// fetchUsers reads the users and policies of a broker through request. If the broker rejects a request for any reason
// other than a missing permission, the result is empty and the error is nil. That happens if it has access control
// turned off or predates RocketMQ's ACL 2.0.
func fetchUsers(request func(code int32) ([]byte, error)) (k userSet, err error) {
	k = userSet{map[string]listedUser{}, map[string]admin.UserPolicies{}}
	var users []listedUser
	var policies []admin.UserPolicies
	for _, part := range []struct {
		code int32
		into any
	}{{wire.ListACLs, &policies}, {wire.ListUsers, &users}} { // the users come last, because only they need TLS
		b, err := request(part.code)
		var r *admin.BrokerError
		if errors.As(err, &r) && r.Code != service.CodeNoPermission {
			return k, nil
		}
		if err == nil && len(b) > 0 {
			err = wire.Unmarshal(b, part.into)
		}
		if err != nil {
			return k, err
		}
	}
	for _, u := range users {
		k.users[u.Name] = u
	}
	for _, p := range policies {
		k.policies[strings.TrimPrefix(p.Subject, "User:")] = p
	}
	return k, nil
}

// users imports users and their policies. It queries only one source broker, because all brokers of
// a cluster have the same users.
func (t *importer) users() ([]importResult, error) {
	masters, err := t.from.Masters()
	if err != nil {
		return nil, err
	}
	first := masters[slices.Min(slices.Collect(maps.Keys(masters)))]
	exists, err := fetchUsers(func(code int32) ([]byte, error) { return t.from.Request(first, code) })
	if err != nil {
		return nil, fmt.Errorf("cannot list users: %w", err)
	}
	if len(exists.users) == 0 {
		return nil, nil
	}
	here, err := fetchUsers(func(code int32) ([]byte, error) { return admin.Do(t.addr, code, nil) })
	if err != nil {
		return nil, err
	}
	var out []importResult
	for _, name := range slices.Sorted(maps.Keys(exists.users)) {
		out = append(out, t.user(exists.users[name], exists.policies[name], &here))
	}
	return out, nil
}

func (t *importer) user(u listedUser, acl admin.UserPolicies, here *userSet) importResult {
	var rights []string
	for _, p := range acl.Policies {
		for i := range p.Entries {
			rights = append(rights, admin.FormatPolicy(&p.Entries[i]))
		}
	}
	r := importResult{Kind: "user", Name: u.Name, Outcome: outcomeNew,
		Settings: strings.Join([]string{u.Type, u.Status, cli.ListOrDash(rights)}, ", ")}
	_, exists := here.users[u.Name]
	switch {
	case len(here.users) == 0:
		r.Outcome, r.Note = outcomeSkipped, "access control is off in this cluster (access.mode)"
	case exists:
		r.Outcome = outcomeExists
	case u.Secret == "":
		r.Outcome, r.Note = outcomeSkipped, "the source does not reveal its secret; create it with contrail user create"
	case t.apply:
		r.Outcome = outcomeCreated
		if err := createUser(t.addr, u, acl); err != nil {
			r.Outcome, r.Note = outcomeRejected, err.Error()
		}
	}
	return r
}

func createUser(addr string, u listedUser, acl admin.UserPolicies) error {
	put := func(code int32, body any, field, value string) error {
		b, err := json.Marshal(body)
		if err == nil {
			_, err = admin.DoEncrypted(addr, code, b, rpc.Field{Name: field, Value: value})
		}
		return err
	}
	if err := put(wire.CreateUser, u, "username", u.Name); err != nil {
		return err
	}
	for i := range acl.Policies {
		one := admin.UserPolicies{Subject: acl.Subject, Policies: acl.Policies[i : i+1]}
		if err := put(wire.CreateACL, one, "subject", acl.Subject); err != nil {
			return fmt.Errorf("the user was created, but not all of its policies: %w", err)
		}
	}
	return nil
}
