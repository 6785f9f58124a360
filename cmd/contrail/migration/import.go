package migration

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/cmd/contrail/resources"
)

// importer runs "import", which copies metadata from a RocketMQ cluster (the source) into this cluster.
type importer struct {
	*cli.ClusterClient
	sourceFlags
	addr        string // of this cluster's broker port
	fromVersion string
	apply       bool
}

// sourceFlags name a RocketMQ cluster and the user with which to access it.
type sourceFlags struct {
	from                  rocketmq.Cluster
	accessKey, secretFile string
}

func (t *sourceFlags) define(f *pflag.FlagSet) {
	f.StringVar(&t.from.NameServers, "from", "",
		"name servers of the source cluster, such as 10.0.0.1:9876;10.0.0.2:9876 (required)")
	f.StringVar(&t.from.Name, "from-cluster", "", "name of the source cluster, if its name servers know several")
	f.StringVar(&t.accessKey, "from-access-key", "", "user for the source cluster, if it has access control")
	f.StringVar(&t.secretFile, "from-secret-file", "", "file that holds the secret of --from-access-key")
}

// credentials reads the secret. The result is empty if no user was named.
func (t *sourceFlags) credentials() (as wire.Credentials, err error) {
	if (t.accessKey == "") != (t.secretFile == "") {
		return as, errors.New("--from-access-key and --from-secret-file must be used together")
	}
	if as.AccessKey = t.accessKey; as.AccessKey != "" {
		if as.SecretKey, err = config.ReadSecret(t.secretFile); err != nil {
			return as, fmt.Errorf("--from-secret-file: %w", err)
		}
	}
	return as, nil
}

// importResult is the outcome of importing one topic, consumer group, user or broker setting.
type importResult struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"`
	Outcome  string `json:"outcome"`
	Settings string `json:"settings"`
	Note     string `json:"note"`
}

// Values of importResult.Outcome. Scripts read them from the JSON output, so they must not change.
// Text output uses outcomeLabels.
const (
	outcomeNew         = "new"
	outcomeCreated     = "made"
	outcomeExists      = "here already"
	outcomeSkipped     = "left out"
	outcomeRejected    = "refused"
	outcomeUnavailable = "not told"
)

// ImportCommand returns the "contrail import" command.
func ImportCommand() *cobra.Command {
	t := &importer{ClusterClient: &cli.ClusterClient{}}
	c := &cobra.Command{
		Use:   "import [FILE]",
		Short: "Import from a RocketMQ cluster, a broker.conf or a plain_acl.yml",
		Args:  cli.ArgsFromUse,
		Long: "With --from, import topics, consumer groups and users from a RocketMQ cluster, with their settings. Without --yes, the command only shows what would be imported. It never modifies the source cluster, or anything that already exists in this one. Broker settings are only compared; change them in the nodes' configuration files. Messages and offsets are not copied. The migration guide explains how to move clients without losing messages.\n\n" +
			"With a broker.conf as FILE, print the equivalent configuration file. Its comments list the keys that are unnecessary or have no equivalent. The command fails if a value cannot be converted, but still prints the others.\n\n" +
			"With a plain_acl.yml as FILE, show its accounts and those in the directory acl beside it as users with policies, and create them with --yes. Pass --from-version, because RocketMQ's rules differ between versions. No user gets more than RocketMQ allowed, and secrets are never printed.",
		Example: "  contrail import --from 10.0.0.1:9876",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			t.addr, err = t.Cluster.BrokerAddr()
			switch {
			case err != nil:
				return err
			case len(args) == 0 && t.fromVersion != "":
				return errors.New("--from-version applies only to a plain_acl.yml; pass that file")
			case len(args) == 0:
				return t.run(cmd.OutOrStdout())
			case t.from.NameServers != "":
				return errors.New("pass a file or --from, not both")
			}
			return t.runFile(cmd.OutOrStdout(), cmd.ErrOrStderr(), args[0])
		},
	}
	f := c.Flags()
	t.Connect(c)
	connect.MayWorkOffline(c)
	t.OutputFlag(f)
	t.define(f)
	f.Lookup("from").Usage = strings.Replace(f.Lookup("from").Usage, "required", "required without FILE", 1)
	f.StringVar(&t.fromVersion, "from-version", "", "version of the RocketMQ that read plain_acl.yml, such as 5.3.1 (default: the rules of 4.9.8)")
	f.BoolVar(&t.apply, "yes", false, "import instead of doing a dry run")
	return c
}

func (t *importer) run(out io.Writer) error {
	if t.from.NameServers == "" {
		return errors.New("--from is required: the name servers of the source cluster; or pass a broker.conf or a plain_acl.yml")
	}
	if info, err := os.Stat(t.from.NameServers); err == nil && info.Mode().IsRegular() && !strings.Contains(t.from.NameServers, ":") {
		return fmt.Errorf("--from takes name servers; to import a file, run: contrail import %s", t.from.NameServers)
	}
	as, err := t.credentials()
	if err != nil {
		return err
	}
	if as.AccessKey != "" {
		t.from.As = as
	}
	in, err := t.Selection()
	if err != nil {
		return err
	}
	local, err := localSettings(in.All)
	if err != nil {
		return err
	}
	exists, err := t.from.Settings()
	if err != nil {
		return err
	}
	var done []importResult
	// Import consumer groups first, so that their retry limits apply as soon as messages arrive.
	for _, name := range slices.Sorted(maps.Keys(exists.Groups)) {
		done = append(done, t.group(name, &exists, &local, in.Chosen))
	}
	for _, name := range slices.Sorted(maps.Keys(exists.Topics)) {
		done = append(done, t.topic(name, &exists, &local, in.Chosen))
	}
	done = append(done, resultsOrError("user", t.users)...)
	done = append(done, resultsOrError("setting", func() ([]importResult, error) { return t.settings(in.Chosen) })...)
	return t.report(out, done)
}

// resultsOrError calls run and appends its error, if any, as one more result. That way the items
// imported before the error are still reported.
func resultsOrError(kind string, run func() ([]importResult, error)) []importResult {
	all, err := run()
	if err != nil {
		all = append(all, importResult{Kind: kind, Name: "all", Outcome: outcomeUnavailable, Note: err.Error()})
	}
	return all
}

// localSettings returns the topics and consumer groups of this cluster.
func localSettings(groups []inspect.BrokerGroup) (admin.Settings, error) {
	all := admin.NewSettings()
	for i := range groups {
		if err := all.Add(groups[i].Name, admin.RequestTo(&groups[i])); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (t *importer) group(name string, exists, local *admin.Settings, in []inspect.BrokerGroup) importResult {
	c := exists.Groups[name]
	r := importResult{Kind: "consumer group", Name: name, Settings: resources.DescribeGroup(&c.Value), Note: mismatchNote(c.Differs)}
	wanted := c.Value
	if existing := local.Groups[name]; existing != nil {
		wanted, in = existing.Value, r.markExisting(resources.DescribeGroup(&existing.Value), existing.Brokers, in)
	}
	t.create(&r, in, func(g *inspect.BrokerGroup) error { return admin.PutGroup(g, &wanted) })
	return r
}

func (t *importer) topic(name string, exists, local *admin.Settings, in []inspect.BrokerGroup) importResult {
	c := exists.Topics[name]
	r := importResult{Kind: "topic", Name: name, Settings: resources.DescribeTopic(&c.Value), Note: mismatchNote(c.Differs)}
	existing, wanted := local.Topics[name], c.Value
	if exists.Static[name] {
		r.Note = strings.TrimPrefix(r.Note+"; static in the source, imported as an ordinary topic", "; ")
	}
	switch {
	case existing != nil:
		wanted, in = existing.Value, r.markExisting(resources.DescribeTopic(&existing.Value), existing.Brokers, in)
	case local.System[name]:
		r.Outcome, r.Note = outcomeSkipped, "the name belongs to a system topic in this cluster"
		return r
	case !slices.Contains(setting.MessageTypes, setting.MessageType(&wanted)):
		r.Outcome, r.Note = outcomeSkipped, "this topic type is not supported"
		return r
	case wanted.ReadQueues < wanted.WriteQueues:
		wanted.ReadQueues = wanted.WriteQueues
		r.Note = strings.TrimPrefix(r.Note+"; read queues raised to match the write queues", "; ")
	}
	t.create(&r, in, func(g *inspect.BrokerGroup) error { return admin.PutTopic(g, wanted, admin.Queues{}) })
	return r
}

func mismatchNote(differ bool) string {
	if differ {
		return "settings differ between the source brokers"
	}
	return ""
}

// markExisting records in r that the item already exists, with the given settings, in the broker groups named by has.
// It returns those of the target broker groups (the parameter in) that lack the item. They get the existing settings
// rather than the source's.
func (r *importResult) markExisting(settings string, has []string, in []inspect.BrokerGroup) (without []inspect.BrokerGroup) {
	r.Outcome, r.Note = outcomeExists, ""
	if settings != r.Settings {
		r.Note = "with different settings: " + settings
	}
	for i := range in {
		if !slices.Contains(has, in[i].Name) {
			without = append(without, in[i])
		}
	}
	if len(without) > 0 {
		r.Note = fmt.Sprintf("exists only in %s, with %s", strings.Join(has, ", "), settings)
	}
	return without
}

// create calls put for each of the given broker groups, stops at the first error, and records the outcome in r. In a
// dry run it only records the outcome. If there are no broker groups, r is unchanged.
func (t *importer) create(r *importResult, in []inspect.BrokerGroup, put func(*inspect.BrokerGroup) error) {
	if len(in) == 0 {
		return
	}
	r.Outcome = outcomeNew
	if !t.apply {
		return
	}
	r.Outcome = outcomeCreated
	for i := range in {
		if err := put(&in[i]); err != nil {
			r.Outcome, r.Note = outcomeRejected, fmt.Sprintf("%s: %v", in[i].Name, err)
			return
		}
	}
}

// summarizeOutcomes formats the number of results with each outcome.
func summarizeOutcomes(count map[string]int) string {
	var sums []string
	for _, outcome := range []string{outcomeNew, outcomeReady, outcomeCreated, outcomeExists, outcomeSkipped, outcomeRejected, outcomeDiffers, outcomeUnavailable} {
		if n := count[outcome]; n > 0 {
			sums = append(sums, fmt.Sprintf("%d %s", n, outcomeLabels[outcome]))
		}
	}
	return strings.Join(sums, ", ")
}

func (t *importer) report(out io.Writer, done []importResult) error {
	own, users, settings := map[string]int{}, map[string]int{}, map[string]int{}
	for _, r := range done {
		switch r.Kind {
		case "user":
			users[r.Outcome]++
		case "setting":
			settings[r.Outcome]++
		default:
			own[r.Outcome]++
		}
	}
	head := "topics and consumer groups: " + cmp.Or(summarizeOutcomes(own), "none in the source cluster")
	if len(users) > 0 {
		head += "; users: " + summarizeOutcomes(users)
	}
	if len(settings) > 0 {
		head += "; broker settings: " + summarizeOutcomes(settings)
	}
	if !t.apply {
		head += ". This was a dry run; pass --yes to apply it."
	}
	err := t.Show(out, append([]importResult{}, done...), head, func(out io.Writer) {
		terminal.WriteRow(out, "", "NAME", "", "SETTINGS THERE", "")
		for _, r := range done {
			terminal.WriteRow(out, r.Kind, r.Name, outcomeLabels[r.Outcome], r.Settings, r.Note)
		}
	})
	if n := own[outcomeRejected] + users[outcomeRejected]; err == nil && n > 0 {
		items := len(done)
		for _, count := range settings {
			items -= count
		}
		err = fmt.Errorf("%d of %s rejected; any others were imported, and it is safe to run import again", n,
			format.Plural(items, "item"))
	}
	return err
}

// outcomeLabels are the names of the outcomes in text output.
var outcomeLabels = map[string]string{outcomeNew: "new", outcomeReady: "ready", outcomeCreated: "created", outcomeExists: "existing", outcomeSkipped: "skipped",
	outcomeRejected: "rejected", outcomeUnavailable: "unavailable", outcomeDiffers: "different"}
