package security

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
	"github.com/contrailmq/contrail/ui/api"
)

// userClient runs the "user" subcommands.
type userClient struct {
	cluster    transport.Cluster
	out        io.Writer
	super      bool
	secretFile string
	actions    []string
	from       []string
	teams      []string
}

// UserCommand returns the "contrail user" command.
func UserCommand() *cobra.Command {
	a := &userClient{}
	c := &cobra.Command{Use: "user", Short: "Manage users and their permissions"}
	connect.Cluster(c, &a.cluster)
	create := a.command("create NAME", "shop", "Create a user; without --new-secret-file, a secret is generated and shown once",
		func(args []string) error { return a.create(args[0]) })
	create.Flags().BoolVar(&a.super, "super", false, "create a super user, which has all permissions")
	create.Flags().StringSliceVar(&a.teams, "team", nil, "teams to join; the user gets all permissions on the topics and consumer groups that they own")
	secret := a.command("set-secret NAME", "shop --new-secret-file shop.secret",
		"Change a user's secret; without --new-secret-file, one is generated and shown once",
		func(args []string) error { return a.setSecret(args[0]) })
	for _, k := range []*cobra.Command{create, secret} {
		k.Flags().StringVar(&a.secretFile, "new-secret-file", "", "file that holds the new secret")
	}
	teams := a.command("set-teams NAME [TEAM…]", "shop payments checkout", "Replace the teams of a user, who gets access to what they own",
		func(args []string) error { return a.setTeams(args[0], args[1:]) })
	c.AddCommand(create, secret, recoverCommand(),
		a.command("list", "--access-key admin --secret-file data/admin.secret", "List users and their permissions", func([]string) error { return a.list() }),
		teams,
		a.command("enable NAME", "shop", "Enable a disabled user",
			func(args []string) error { return a.update(args[0], api.AccessEnable) }),
		a.command("disable NAME", "shop", "Disable a user, so that all its requests are rejected",
			func(args []string) error { return a.update(args[0], api.AccessDisable) }),
		a.command("delete NAME", "shop", "Delete a user and its policies",
			func(args []string) error { return a.delete(args[0]) }),
		a.policyCommand("allow", "Allow a user to perform actions on resources"),
		a.policyCommand("deny", "Deny a user actions on resources, overriding broader policies"),
		a.command("revoke NAME RESOURCE…", "shop Topic:orders", "Remove a user's policies for these resources",
			func(args []string) error { return a.revoke(args[0], args[1:]) }),
	)
	return c
}

func (a *userClient) command(use, example, short string, run func([]string) error) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cli.ArgsFromUse, Example: cli.Example("user", use, example),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.out = cmd.OutOrStdout()
			return run(args)
		},
	}
}

func (a *userClient) policyCommand(decision, short string) *cobra.Command {
	c := a.command(decision+" NAME RESOURCE…", "shop Topic:orders --actions Pub", short,
		func(args []string) error { return a.policies(args[0], decision, splitResources(args[1:])) })
	c.Long = short + ". A resource is a topic (Topic:orders), a prefix (Topic:ord*), a consumer group (Group:billing), a cluster (Cluster:DefaultCluster) or everything (*). The most specific policy wins. The actions are added to any that the user already has for the resource."
	c.Example += "\n  contrail user " + decision + " billing Topic:orders Group:billing --actions Sub --from 10.1.0.0/16"
	c.Flags().StringSliceVar(&a.actions, "actions", nil, "comma-separated actions: Pub, Sub, Create, Update, Delete, Get, List or All (required)")
	c.Flags().StringSliceVar(&a.from, "from", nil, "client addresses or networks that the policy applies to (default all)")
	_ = c.MarkFlagRequired("actions")
	return c
}

// change changes a user, and prints done if that succeeds.
func (a *userClient) change(name string, c transport.UserChange, done string) error {
	if _, err := a.cluster.ChangeUser(name, c); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.out, done)
	return err
}

func (a *userClient) update(name, act string) error {
	return a.change(name, transport.UserChange{Act: act}, "user "+name+" updated")
}

// putSecret makes a change with the secret in --new-secret-file, or with a generated one. In that case, notice is the text
// that shows it to the user.
func (a *userClient) putSecret(name string, c transport.UserChange) (notice string, err error) {
	if a.secretFile != "" {
		c.Secret, err = config.ReadSecret(a.secretFile)
		if err == nil && c.Secret == "" { // it would be generated and printed
			err = errors.New("the file is empty")
		}
		if err != nil {
			return "", fmt.Errorf("--new-secret-file: %w", err)
		}
	}
	generated, err := a.cluster.ChangeUser(name, c)
	if err != nil || generated == "" {
		return "", err
	}
	return "; its secret will not be shown again: " + generated, nil
}

func (a *userClient) create(name string) error {
	notice, err := a.putSecret(name, transport.UserChange{Act: api.AccessCreate, Super: a.super, Teams: a.teams})
	switch {
	case err != nil:
		return err
	case a.super:
	case len(a.teams) > 0:
		notice += "\nas a member of " + strings.Join(a.teams, ", ") +
			", it can read, change and delete any topics and consumer groups that its teams own; to see them, run: contrail team list"
	default:
		notice += "\nit has no permissions yet; to grant some, run: contrail user allow " + name + " Topic:... --actions Pub,Sub"
	}
	_, err = fmt.Fprintln(a.out, "user "+name+" created"+notice)
	return err
}

func (a *userClient) setSecret(name string) error {
	notice, err := a.putSecret(name, transport.UserChange{Act: api.AccessSecret})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.out, "user "+name+" has a new secret"+notice)
	return err
}

func (a *userClient) setTeams(name string, teams []string) error {
	return a.change(name, transport.UserChange{Act: api.AccessTeams, Teams: teams}, "teams of user "+name+": "+cli.ListOrDash(teams))
}

func (a *userClient) find(name string) (*api.AccessUser, error) {
	users, err := a.cluster.Users()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(users, func(u api.AccessUser) bool { return u.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("user %s does not exist", name)
	}
	return &users[i], nil
}

// delete first checks that the user exists, so that a mistyped name is not reported as deleted.
func (a *userClient) delete(name string) error {
	if _, err := a.find(name); err != nil {
		return err
	}
	return a.change(name, transport.UserChange{Act: api.AccessDelete}, "user "+name+" deleted")
}

func (a *userClient) policies(name, decision string, resources []string) error {
	if _, err := access.ParseActions(a.actions); err != nil {
		return fmt.Errorf("--actions: %w", err)
	}
	done := fmt.Sprintf("%s %s on %s: %s", name, strings.Join(a.actions, ","), strings.Join(resources, ", "), decision)
	return a.change(name, transport.UserChange{Act: decision, Resources: resources, Actions: a.actions, From: a.from}, done)
}

// splitResources returns the resources in args. One argument may hold several, separated by commas or semicolons, as
// in mqadmin.
func splitResources(args []string) (resources []string) {
	for _, arg := range args {
		for r := range strings.FieldsFuncSeq(arg, func(c rune) bool { return strings.ContainsRune(",;，；", c) }) {
			r = strings.TrimSpace(r)
			if r != "" {
				resources = append(resources, r)
			}
		}
	}
	if len(resources) == 0 {
		return args // let the broker report what is wrong with them
	}
	return resources
}

// revoke first reads the user's policies, so that a mistyped resource is not reported as revoked.
func (a *userClient) revoke(name string, args []string) error {
	user, err := a.find(name)
	if err != nil {
		return err
	}
	hasPolicy := func(resource string) bool {
		return slices.ContainsFunc(user.Policies, func(p api.AccessPolicy) bool {
			return !p.Default && access.IsSameResource(p.Resource, resource)
		})
	}
	resources := splitResources(args)
	for _, arg := range args { // earlier versions stored a list as one resource
		if strings.ContainsAny(arg, ",;") && hasPolicy(arg) {
			resources = append(resources, arg)
		}
	}
	for _, r := range resources {
		done := "revoked the policies of " + name + " for " + r
		if !hasPolicy(r) {
			done = "nothing was revoked: " + name + " has no policy of its own for " + r + "; to see its policies, run: contrail user list"
		}
		if err := a.change(name, transport.UserChange{Act: api.AccessRevoke, Resources: []string{r}}, done); err != nil {
			return err
		}
	}
	return nil
}

func (a *userClient) list() error {
	users, err := a.cluster.Users()
	if err != nil {
		return err
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "USER\tTYPE\tSTATUS\tMAY")
	for _, u := range users {
		kind, state := "Normal", api.AccessEnable
		if u.Super {
			kind = "Super"
		}
		if u.Disabled {
			state = api.AccessDisable
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", u.Name, kind, state, cli.ListOrDash(permissionsOf(&u)))
	}
	return w.Flush()
}

func permissionsOf(u *api.AccessUser) (all []string) {
	if u.Super {
		return []string{"everything"}
	}
	for _, p := range u.Policies {
		policy := admin.Policy{Resource: p.Resource, Actions: p.Actions, From: p.From}
		if p.Deny {
			policy.Decision = api.AccessDeny
		}
		all = append(all, admin.FormatPolicy(&policy))
	}
	for _, team := range u.Teams {
		all = append(all, "team "+team)
	}
	return all
}
