package manifests

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/backend"
)

const usersKey = "users"

// manifestUser is api.AccessUser without the fields that have their default value.
type manifestUser struct {
	Name     string           `json:"name"`
	Super    bool             `json:"super,omitempty"`
	Disabled bool             `json:"disabled,omitempty"`
	Teams    []string         `json:"teams,omitempty"`
	Policies []manifestPolicy `json:"policies,omitempty"`
}

type manifestPolicy struct {
	Resource string   `json:"resource"`
	Actions  []string `json:"actions"`
	From     []string `json:"from,omitempty"`
	Deny     bool     `json:"deny,omitempty"`
	Default  bool     `json:"default,omitempty"`
}

func isTeamUser(ctx context.Context, c *apiclient.Console) (bool, error) {
	var session api.Session
	err := c.GetJSON(ctx, "/api/v1/session", nil, &session)
	return session.Restricted, err
}

// exportUsers returns nothing for a team user, because team users may not list users.
func exportUsers(ctx context.Context, c *apiclient.Console) (map[string]*yaml.Node, error) {
	if restricted, err := isTeamUser(ctx, c); err != nil || restricted {
		return nil, err
	}
	var all struct{ Users []manifestUser }
	err := c.GetJSON(ctx, "/api/v1/access", nil, &all)
	if err != nil || len(all.Users) == 0 {
		return nil, err
	}
	list, err := encodeList(all.Users)
	return map[string]*yaml.Node{usersKey: list}, err
}

func applyUsers(ctx context.Context, c *apiclient.Console, lists map[string]*yaml.Node, o applyOptions, out io.Writer) error {
	users, err := decodeUsers(lists[usersKey])
	if err != nil {
		return err
	}
	b := api.ApplyUsers{DryRun: o.dryRun, Users: users}
	var done api.UsersApplied
	if err := c.PostJSON(ctx, "/api/v1/access/apply", b, &done); err != nil {
		return err
	}
	created := 0
	for _, change := range done.Changes {
		fmt.Fprintln(out, change.Action, "user", change.Name)
		for _, line := range change.Differences {
			fmt.Fprintln(out, " ", cli.OneLine(line))
		}
		if change.Action == api.ActionCreate {
			created++
		}
	}
	summary := "users: %d created, %d changed, %d unchanged\n"
	if o.dryRun {
		summary = "users: %d to create, %d to change, %d unchanged\n"
	}
	_, err = fmt.Fprintf(out, summary, created, len(done.Changes)-created, len(b.Users)-len(done.Changes))
	if created > 0 && !o.dryRun {
		fmt.Fprintln(out, "A new user's secret is random and is not shown. To get one, run: contrail user set-secret NAME")
	}
	return err
}

// decodeUsers decodes and validates a list of users, which may be nil.
func decodeUsers(list *yaml.Node) ([]api.AccessUser, error) {
	if list == nil {
		return nil, nil
	}
	users := make([]api.AccessUser, len(list.Content))
	for i, entry := range list.Content {
		if err := decodeUser(entry, &users[i]); err != nil {
			return nil, err
		}
		if err := backend.CheckUser(&users[i]); err != nil {
			return nil, fmt.Errorf("line %d: %w", entry.Line, err)
		}
	}
	return users, nil
}

func decodeUser(entry *yaml.Node, u *api.AccessUser) error {
	var policies []yaml.Node
	err := decodeFields(entry, map[string]any{"name": &u.Name, "super": &u.Super, "disabled": &u.Disabled,
		"teams": &u.Teams, "policies": &policies})
	u.Policies = make([]api.AccessPolicy, len(policies))
	for i := 0; i < len(policies) && err == nil; i++ {
		p := &u.Policies[i]
		err = decodeFields(&policies[i], map[string]any{"resource": &p.Resource, "actions": &p.Actions, "from": &p.From,
			"deny": &p.Deny, "default": &p.Default})
	}
	return err
}

// decodeFields decodes each value of a mapping into the field of its key, in any letter case. A list of strings may
// also be written as one string with commas.
func decodeFields(mapping *yaml.Node, fields map[string]any) error {
	return eachKey(mapping, func(key string, value *yaml.Node) error {
		field := fields[strings.ToLower(key)]
		if field == nil {
			return fmt.Errorf("unknown key %.40q: must be one of %s", key, strings.Join(slices.Sorted(maps.Keys(fields)), ", "))
		}
		if list, ok := field.(*[]string); ok && value.Kind == yaml.ScalarNode && !isNull(value) {
			for item := range strings.SplitSeq(value.Value, ",") {
				*list = append(*list, strings.TrimSpace(item))
			}
			return nil
		}
		return value.Decode(field)
	})
}
