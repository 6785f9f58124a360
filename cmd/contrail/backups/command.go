package backups

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// storeFlags holds the flags shared by the backup and restore commands.
type storeFlags struct {
	rate, recheck string
	output        string
	withoutTrail  bool
}

func endpointFlag(f *pflag.FlagSet) {
	f.String("endpoint", "", "URL of the S3-compatible store (default $AWS_ENDPOINT_URL_S3, or Amazon S3)")
}

// openStore opens a directory, or a bucket at --endpoint.
func openStore(cmd *cobra.Command, location string) (objects.Store, error) {
	if !strings.Contains(location, "://") {
		connect.NoEffect(cmd, "on a directory; a bucket is written as s3://BUCKET/PREFIX", "endpoint")
	}
	return objects.Open(location, objects.S3{Endpoint: cmd.Flag("endpoint").Value.String()})
}

func (p *storeFlags) rateLimit() (int64, error) {
	if p.rate == "0" {
		return 0, nil
	}
	n, err := parse.Size(p.rate)
	if err == nil && n <= 0 {
		err = errors.New("must be a positive size, or 0 for no limit")
	}
	if err != nil {
		return 0, fmt.Errorf("invalid --rate %s: %w", p.rate, err)
	}
	return n, nil
}

// BackupCommand returns the "contrail backup" command.
func BackupCommand() *cobra.Command {
	p, a, keep := &storeFlags{}, &admin.Client{}, ""
	c := &cobra.Command{
		Use:   "backup LOCATION",
		Short: "Back up a running cluster incrementally to a directory or to s3://BUCKET/PREFIX",
		Args:  cli.ArgsFromUse,
		Long: "Back up a running cluster incrementally to a directory or to s3://BUCKET/PREFIX.\n\n" +
			"When --keep deletes a backup, its space is freed by the first run with --keep that starts at least a day later.\n\n" +
			"The manual (docs/backup.md) explains what a backup includes.",
		Example: "  contrail backup s3://backups/contrail --keep 14d",
		RunE:    func(cmd *cobra.Command, args []string) error { return p.backup(cmd, a, args[0], keep) },
	}
	endpointFlag(c.PersistentFlags())
	f := c.Flags()
	connect.Broker(c, &a.Addr)
	f.StringVar(&p.rate, "rate", "50MiB", "maximum bytes per second to read from the cluster; 0 means no limit")
	f.StringVar(&p.recheck, "recheck", "4GiB",
		"how much of the previous backup to verify before reusing it; each run checks a different part")
	f.StringVar(&keep, "keep", "", "after the backup, delete older ones: keep a count such as 7, or an age such as 14d")
	f.BoolVar(&p.withoutTrail, "without-trail", false,
		"do not back up the trail, which is larger than the log if messages are small")
	list := &cobra.Command{
		Use: "list LOCATION", Short: "List the backups in a directory or bucket", Args: cli.ArgsFromUse,
		Example: "  contrail backup list /mnt/backups",
		RunE:    func(cmd *cobra.Command, args []string) error { return p.list(cmd, args[0]) },
	}
	list.Flags().StringVar(&p.output, "output", "text", "output format: text or json")
	verify := &cobra.Command{
		Use: "verify LOCATION", Short: "Read all backups and report damaged objects, which the next backup replaces",
		Args:    cli.ArgsFromUse,
		Example: "  contrail backup verify /mnt/backups",
		RunE:    func(cmd *cobra.Command, args []string) error { return verifyStore(cmd, args[0]) },
	}
	connect.Local(list)
	connect.Local(verify)
	var node cli.NodeFlags
	salvage := salvageCommand(node.Load)
	node.Define(salvage)
	connect.Local(salvage)
	c.AddCommand(list, verify, salvage)
	return c
}

func (p *storeFlags) backup(cmd *cobra.Command, a *admin.Client, location, keep string) error {
	out, ctx := cmd.OutOrStdout(), cmd.Context()
	if c, err := a.Cluster(); err == nil && c.Health != nil && c.Health.Site.IsStandby() {
		return fmt.Errorf("--broker %s belongs to a standby; back up site %s", a.Addr, c.Health.Site.Peer)
	}
	store, err := openStore(cmd, location)
	if err != nil {
		return err
	}
	o := backup.Options{Store: store, Program: release.Version + " " + release.Revision(), Logf: linePrinter(out)}
	o.Rate, err = p.rateLimit()
	if err != nil {
		return err
	}
	o.Recheck, err = parse.Size(p.recheck)
	if err != nil {
		return fmt.Errorf("--recheck: %w", err)
	}
	var policy backup.RetentionPolicy
	if keep != "" {
		policy, err = backup.ParseRetentionPolicy(keep)
		if err != nil {
			return fmt.Errorf("--keep %w", err)
		}
	}
	groups, trail, err := sources(a)
	if err != nil {
		return err
	}
	o.Groups = groups
	if !p.withoutTrail {
		o.Trail = trail
	}
	start := time.Now()
	created, err := backup.Run(ctx, o)
	if err == nil && created.Incomplete() != nil { // fail, so that --keep spares the backups that still have the messages
		err = fmt.Errorf("backup %s was saved but is incomplete, so keep the older backups: %w", created.Name, created.Incomplete())
	}
	trail.reportResult(time.Since(start), err, o.Logf)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "created backup %s in %s, complete up to %s\ncopied %s in %s; total size %s\n", created.Name, store,
		formatTime(created.Moment()), size(created.Copied), time.Since(start).Round(time.Millisecond), size(created.Bytes()))
	if keep == "" {
		return nil
	}
	pruned, err := backup.Prune(ctx, store, policy, time.Now())
	if err != nil {
		return fmt.Errorf("the backup succeeded, but deleting older backups (--keep) failed: %w", err)
	}
	fmt.Fprintf(out, "deleted %s and %s; %s will be deleted by a run with --keep after a one-day grace period\n",
		format.Plural(len(pruned.Deleted), "older backup"), format.Plural(pruned.Objects, "object"),
		format.Plural(pruned.Waiting, "unused object"))
	return nil
}

func linePrinter(out io.Writer) func(string, ...any) {
	return func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
}

func formatTime(micros int64) string {
	return time.UnixMicro(micros).Format("2006-01-02T15:04:05.000Z07:00")
}

func size(n int64) string {
	if n < 10<<20 {
		return fmt.Sprintf("%d KiB", (n+1023)>>10)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// listEntry is one row of "contrail backup list".
type listEntry struct {
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	Until   string `json:"until"` // the backup is complete up to this time
	Groups  int    `json:"brokerGroups"`
	Bytes   int64  `json:"bytes"`
	Error   string `json:"error,omitempty"`
	// LastWith lists the broker groups that the next backup does not have, usually because they were removed.
	LastWith []string `json:"lastWith,omitempty"`
}

func (p *storeFlags) list(cmd *cobra.Command, location string) error {
	store, err := openStore(cmd, location)
	if err != nil {
		return err
	}
	names, err := backup.Names(cmd.Context(), store)
	if err != nil {
		return err
	}
	all := []listEntry{}
	var previous *backup.Manifest // of the last entry in all; nil if that is unreadable
	for _, name := range names {
		l := listEntry{Name: name}
		m, err := backup.Load(cmd.Context(), store, name)
		if err != nil {
			l.Error = err.Error()
		} else {
			l = listEntry{Name: name, Cluster: m.Cluster, Until: formatTime(m.Moment()), Groups: len(m.Groups), Bytes: m.Bytes()}
			if err := m.Incomplete(); err != nil {
				l.Error = "incomplete: " + err.Error()
			}
		}
		if previous != nil && m != nil {
			for _, g := range previous.Dropped(m) {
				all[len(all)-1].LastWith = append(all[len(all)-1].LastWith, g.Name)
			}
		}
		all, previous = append(all, l), m
	}
	switch p.output {
	case "json":
		return json.NewEncoder(cmd.OutOrStdout()).Encode(all)
	case "text":
	default:
		return fmt.Errorf("invalid --output %q: must be text or json", p.output)
	}
	if len(all) == 0 {
		return fmt.Errorf("no backups found in %s", store)
	}
	t := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "BACKUP\tCLUSTER\tCOMPLETE UP TO\tSIZE")
	for _, l := range all {
		if l.Error != "" {
			fmt.Fprintf(t, "%s\t%s\n", l.Name, l.Error)
			continue
		}
		note := ""
		if len(l.LastWith) > 0 {
			note = "\tlast backup with " + strings.Join(l.LastWith, ", ")
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s%s\n", l.Name, l.Cluster, l.Until, size(l.Bytes), note)
	}
	return t.Flush()
}

func verifyStore(cmd *cobra.Command, location string) error {
	store, err := openStore(cmd, location)
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	c, err := backup.Verify(cmd.Context(), store, linePrinter(out))
	if err != nil {
		return err
	}
	for _, b := range c.Bad {
		fmt.Fprintf(out, "%v\n  needed by %v\n", b.Err, b.Backups)
	}
	if len(c.Bad) > 0 {
		return fmt.Errorf("found damage in %d of %s; the next backup replaces the objects whose data the cluster still has",
			len(c.Bad), format.Plural(c.Objects, "object"))
	}
	if c.Backups == 0 {
		return fmt.Errorf("no backups found in %s", store)
	}
	fmt.Fprintf(out, "verified %s with %s (%s): no damage found\n", format.Plural(c.Backups, "backup"),
		format.Plural(c.Objects, "object"), size(c.Bytes))
	return nil
}
