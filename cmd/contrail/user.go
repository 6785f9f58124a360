package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// user is as whom a command asks.
type user struct {
	accessKey, secretFile string
	tls                   bool
}

const (
	accessKeyEnv = "CONTRAIL_ACCESS_KEY"
	secretKeyEnv = "CONTRAIL_SECRET_KEY"
)

func (i *user) define(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringVar(&i.accessKey, "access-key", "", "user as which a cluster with access control is asked (default $"+
		accessKeyEnv+")")
	f.BoolVar(&i.tls, "tls", false, "ask brokers with TLS, whatever certificate they have")
	f.StringVar(&i.secretFile, "secret-file", "", "file with the user's secret (default the secret in $"+secretKeyEnv+
		")")
}

// take makes what this process asks signed.
func (i *user) take() error {
	as := wire.Credentials{AccessKey: i.accessKey, SecretKey: os.Getenv(secretKeyEnv)}
	if as.AccessKey == "" {
		as.AccessKey = os.Getenv(accessKeyEnv)
	}
	if i.secretFile != "" {
		var err error
		as.SecretKey, err = config.ReadSecret(i.secretFile)
		if err != nil {
			return fmt.Errorf("--secret-file: %w", err)
		}
	}
	if signs := as.AccessKey != "" || i.secretFile != ""; signs && (as.AccessKey == "" || as.SecretKey == "") {
		return fmt.Errorf("--access-key %q without a secret, or the other way round: both are needed (--secret-file, $%s)",
			as.AccessKey, secretKeyEnv)
	}
	to := &admin.Identity{User: as}
	if as.AccessKey != "" {
		to.As = as
	}
	if i.tls {
		to.TLS = admin.AnyCertificate()
	}
	admin.Asking.Store(to)
	return nil
}

// userAsk changes users through any broker.
type userAsk struct {
	admin.Client
	out        io.Writer
	super      bool
	secretFile string
	actions    []string
	from       []string
}

func userCommand() *cobra.Command {
	a := &userAsk{}
	c := &cobra.Command{Use: "user", Short: "Users of a cluster with access control, and what they may do"}
	c.PersistentFlags().StringVar(&a.Addr, "broker", "127.0.0.1:10911",
		"address of any member of the cluster, as clients dial it")
	create := a.command("create NAME", "Add a user; without --new-secret-file a secret is made and shown once",
		func(args []string) error { return a.create(args[0]) })
	create.Flags().BoolVar(&a.super, "super", false, "it may do everything")
	secret := a.command("set-secret NAME",
		"Give a user another secret; without --new-secret-file one is made and shown once",
		func(args []string) error { return a.secret(args[0]) })
	for _, k := range []*cobra.Command{create, secret} {
		k.Flags().StringVar(&a.secretFile, "new-secret-file", "", "file with the secret")
	}
	c.AddCommand(create, secret,
		a.command("list", "Show users and what they may do", func([]string) error { return a.list() }),
		a.command("enable NAME", "Let a user connect again",
			func(args []string) error { return a.put(args[0], map[string]string{"userStatus": "enable"}) }),
		a.command("disable NAME", "Refuse all that a user asks, from now on",
			func(args []string) error { return a.put(args[0], map[string]string{"userStatus": "disable"}) }),
		a.command("delete NAME", "Remove a user and its policies",
			func(args []string) error { return a.delete(args[0]) }),
		a.policyCommand("allow", "Let a user do something with resources"),
		a.policyCommand("deny", "Forbid a user something, whatever a policy for more resources allows"),
		a.command("revoke NAME RESOURCE…", "Remove a user's policies for these resources",
			func(args []string) error { return a.revoke(args[0], args[1:]) }),
	)
	return c
}

func (a *userAsk) command(use, short string, run func([]string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: asUsed, RunE: func(cmd *cobra.Command, args []string) error {
		a.out = cmd.OutOrStdout()
		return run(args)
	}}
}

func (a *userAsk) policyCommand(word, short string) *cobra.Command {
	c := a.command(word+" NAME RESOURCE…", short,
		func(args []string) error { return a.policies(args[0], word, splitResources(args[1:])) })
	c.Long = short + ". A resource is Topic:orders, Topic:ord* for all that begin so, Group:billing, Cluster:DefaultCluster, or * for everything. The closest one counts. Actions are added to those that the user has there already."
	c.Example = "  contrail user " + word + " shop Topic:orders --actions Pub\n  contrail user " + word +
		" billing Topic:orders Group:billing --actions Sub --from 10.1.0.0/16"
	c.Flags().StringSliceVar(&a.actions, "actions", nil, "Pub, Sub, Create, Update, Delete, Get, List, or All")
	c.Flags().StringSliceVar(&a.from, "from", nil, "addresses or networks of clients for which it counts (default all)")
	_ = c.MarkFlagRequired("actions")
	return c
}

func (a *userAsk) said(done string, code int32, body any, fields ...rpc.Field) error {
	var b []byte
	if body != nil {
		var err error
		b, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	if _, err := admin.Do(a.Addr, code, b, fields...); err != nil {
		return err
	}
	_, err := fmt.Fprintln(a.out, done)
	return err
}

func (a *userAsk) put(name string, changed map[string]string) error {
	return a.said("user "+name+" is changed", wire.UpdateUser, changed, rpc.Field{Name: "username", Value: name})
}

// newSecret reads the secret that was given, or makes one, which told shows.
func (a *userAsk) newSecret() (secret, told string, err error) {
	if a.secretFile != "" {
		secret, err = config.ReadSecret(a.secretFile)
		return secret, "", err
	}
	secret = rand.Text()
	return secret, "; its secret, which is not shown again: " + secret, nil
}

func (a *userAsk) create(name string) error {
	secret, told, err := a.newSecret()
	if err != nil {
		return fmt.Errorf("--new-secret-file: %w", err)
	}
	u := map[string]string{"password": secret, "userType": "Normal"}
	if a.super {
		u["userType"] = "Super"
	} else {
		told += "\nit may do nothing yet: contrail user allow " + name + " Topic:... --actions Pub,Sub"
	}
	return a.said("user "+name+" is there"+told, wire.CreateUser, u, rpc.Field{Name: "username", Value: name})
}

// delete looks first: a name that was mistyped must not seem to be gone.
func (a *userAsk) delete(name string) error {
	who := rpc.Field{Name: "username", Value: name}
	there, err := admin.Do(a.Addr, wire.GetUser, nil, who)
	if err == nil && len(there) == 0 {
		err = fmt.Errorf("there is no user %s", name)
	}
	if err != nil {
		return err
	}
	return a.said("user "+name+" is gone", wire.DeleteUser, nil, who)
}

func (a *userAsk) secret(name string) error {
	secret, told, err := a.newSecret()
	if err != nil {
		return fmt.Errorf("--new-secret-file: %w", err)
	}
	return a.said("user "+name+" has another secret"+told, wire.UpdateUser, map[string]string{"password": secret},
		rpc.Field{Name: "username", Value: name})
}

// listedPolicies is RocketMQ's AclInfo.
type listedPolicies struct {
	Subject  string `json:"subject"`
	Policies []struct {
		Type    string         `json:"policyType"`
		Entries []listedPolicy `json:"entries"`
	} `json:"policies"`
}

type listedPolicy struct {
	Resource string   `json:"resource"`
	Actions  []string `json:"actions"`
	From     []string `json:"sourceIps"`
	Decision string   `json:"decision"`
}

func (a *userAsk) policies(name, word string, resources []string) error {
	if _, err := access.ParseActions(a.actions); err != nil {
		return fmt.Errorf("--actions: %w", err)
	}
	entries := []listedPolicy{}
	for _, r := range resources {
		entries = append(entries, listedPolicy{Resource: r, Actions: a.actions, From: a.from, Decision: word})
	}
	body := map[string]any{"policies": []any{map[string]any{"policyType": "Custom", "entries": entries}}}
	return a.said(fmt.Sprintf("%s %s on %s: %s", name, strings.Join(a.actions, ","), strings.Join(resources, ", "),
		word), wire.CreateACL, body, rpc.Field{Name: "subject", Value: "User:" + name},
		rpc.Field{Name: "add", Value: "true"})
}

// splitResources also accepts resources that are separated by commas or semicolons, as mqadmin takes them.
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
		return args // the broker names what is wrong with them
	}
	return resources
}

func (a *userAsk) revoke(name string, args []string) error {
	resources := splitResources(args)
	for _, arg := range args { // earlier versions stored a list as one resource
		if strings.ContainsAny(arg, ",;") && !strings.Contains(strings.TrimSuffix(arg, "*"), "*") {
			resources = append(resources, arg)
		}
	}
	for _, r := range resources {
		if err := a.said("no policy of "+name+" for "+r+" any more", wire.DeleteACL, nil,
			rpc.Field{Name: "subject", Value: "User:" + name}, rpc.Field{Name: "resource", Value: r}); err != nil {
			return err
		}
	}
	return nil
}

func (a *userAsk) list() error {
	var users []struct {
		Name   string `json:"username"`
		Type   string `json:"userType"`
		Status string `json:"userStatus"`
	}
	var policies []listedPolicies
	for code, into := range map[int32]any{wire.ListUsers: &users, wire.ListACLs: &policies} {
		b, err := admin.Do(a.Addr, code, nil)
		if err == nil {
			err = json.Unmarshal(b, into)
		}
		if err != nil {
			return err
		}
	}
	may := map[string][]string{}
	for _, p := range policies {
		for _, list := range p.Policies {
			for _, e := range list.Entries {
				may[p.Subject] = append(may[p.Subject], sentence(&e))
			}
		}
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "USER\tTYPE\tSTATUS\tMAY")
	for _, u := range users {
		what := may["User:"+u.Name]
		if u.Type == "Super" {
			what = []string{"everything"}
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", u.Name, u.Type, u.Status, nothing(what))
	}
	return w.Flush()
}

func sentence(e *listedPolicy) string {
	text := strings.Join(e.Actions, ",") + " " + e.Resource
	if strings.EqualFold(e.Decision, "deny") {
		text = "not " + text
	}
	if len(e.From) > 0 {
		text += " from " + strings.Join(e.From, " ")
	}
	return text
}
