package resources

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
	"github.com/contrailmq/contrail/ui/api"
)

// offsetReset runs "group reset-offset".
type offsetReset struct {
	*client
	group, topic, to string
	queue            int32
	offset           int64
	apply            bool
}

// GroupCommand returns the "contrail group" command.
func GroupCommand() *cobra.Command {
	w := &client{cli.ClusterClient{Output: "text"}}
	c := &cobra.Command{Use: "group", Short: "Manage consumer groups and their offsets"}
	w.Connect(c)
	c.AddCommand(w.listGroupsCommand(), w.showGroupCommand(), w.createGroupCommand(), w.resetCommand(),
		w.deleteGroupCommand())
	c.AddCommand(connect.Ignores(checkGroupCommand(), cli.BrokerGroupFlags...),
		connect.Ignores(connect.Ignores(controlsCommand(), "lang", "unmask"), cli.BrokerGroupFlags...))
	for _, sub := range []*cobra.Command{
		setCommand(setting.Groups, api.KindGroup, "Change or preview a consumer group's retries, ordering, owner and other settings",
			"  contrail group set billing --max-retries 5 --team payments\n  contrail group set billing --order-by-key --dry-run"),
		connect.Ignores(limitCommand(), "lang", "unmask"), connect.Ignores(deadlineCommand(), "unmask"),
		connect.Ignores(unusedCommand(), "unmask"), connect.Ignores(markUnusedCommand(), "unmask"),
	} {
		c.AddCommand(connect.Rejects(sub, cli.BrokerGroupFlags...))
	}
	for _, sub := range []*cobra.Command{ // these have their own --broker-group, which goes with --queue
		connect.Ignores(pauseCommand(), "lang", "unmask"), connect.Ignores(resumeCommand(), "lang", "unmask"),
		connect.Ignores(unblockCommand(), "lang"),
	} {
		c.AddCommand(connect.Rejects(sub, "groups"))
	}
	return c
}

func (w *client) resetCommand() *cobra.Command {
	r := &offsetReset{client: w}
	c := &cobra.Command{
		Use: "reset-offset GROUP", Short: "Move a consumer group's offsets; a dry run unless --yes is given",
		Args: cli.ArgsFromUse,
		Long: "Move a consumer group's offsets. Without --yes, the command only shows which messages would be redelivered or skipped. The group does not have to be online. Online consumers get the new offsets with their next pull, after which the Java and Go clients pause for ten seconds.\n\n" +
			"The manual (docs/consumer-groups.md) explains how a reset affects running consumers.",
		Example: "  contrail group reset-offset billing --topic orders --to earliest",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.group = args[0]
			return r.run(cmd.OutOrStdout())
		},
	}
	f := c.Flags()
	w.OutputFlag(f)
	f.StringVar(&r.topic, "topic", "", "topic whose offsets to reset (required)")
	f.StringVar(&r.to, "to", "", "earliest, latest, or a time such as 2026-10-31T08:00:00+08:00")
	f.Int32Var(&r.queue, "queue", -1, "reset only this queue; -1 means all queues")
	f.Int64Var(&r.offset, "offset", -1, "new offset in --queue, instead of --to")
	f.BoolVar(&r.apply, "yes", false, "reset the offsets instead of doing a dry run")
	return c
}

func (r *offsetReset) run(out io.Writer) error {
	millis, err := r.targetTime()
	if err != nil {
		return err
	}
	in, err := r.Selection()
	if err != nil {
		return err
	}
	plan, err := r.Cluster.ResetOffsets(in,
		transport.Reset{Group: r.group, Topic: r.topic, Queue: r.queue, Millis: millis, Offset: r.offset, DryRun: !r.apply})
	if err != nil {
		return err
	}
	if r.Output == "json" {
		return json.NewEncoder(out).Encode(map[string]any{"applied": r.apply, "group": r.group, "topic": r.topic,
			"queues": plan})
	}
	return r.show(out, plan)
}

// targetTime validates the flags and returns the time in --to, in Unix ms. It is -1 for the end of the queues.
func (r *offsetReset) targetTime() (int64, error) {
	millis := int64(-1)
	switch {
	case r.topic == "":
		return 0, errors.New("--topic is required")
	case (r.to == "") == (r.offset < 0):
		return 0, errors.New("pass either --to or --offset")
	case r.offset >= 0 && r.queue < 0:
		return 0, errors.New("--offset requires --queue, because each queue has its own offsets")
	case r.to == "earliest":
		millis = 0
	case r.to != "" && r.to != "latest":
		t, err := parse.Time(r.to, time.Now())
		if err != nil {
			return 0, fmt.Errorf("--to must be earliest, latest or a time: %w", err)
		}
		millis = max(0, t.UnixMilli())
	}
	return millis, nil
}

func (r *offsetReset) show(out io.Writer, plan []admin.OffsetReset) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "BROKER GROUP\tQUEUE\tCOMMITTED\tNEW\tAGAIN\tSKIPPED\tSTORED FROM\tTO")
	again, skipped, newQueues, backlog := int64(0), int64(0), 0, int64(0)
	subscribed := false
	for _, p := range plan {
		subscribed = subscribed || !p.Unsubscribed
		again, skipped = again+p.Again, skipped+p.Skipped
		if p.Committed < 0 {
			newQueues, backlog = newQueues+1, backlog+p.Max-p.To
		}
		known := func(n int64) string { // without a committed offset there is nothing to compare with
			if p.Committed < 0 {
				return "-"
			}
			return strconv.FormatInt(n, 10)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s\t%s\t%s\n", p.BrokerGroup, queueName(p.QueueID), known(p.Committed), p.To,
			known(p.Again), known(p.Skipped), storedAt(p.Oldest), storedAt(p.Newest))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	will, atLeast := "would", ""
	if r.apply {
		will = "will"
	}
	if newQueues > 0 {
		atLeast = "at least "
	}
	what := fmt.Sprintf("%[1]s%[2]s %[3]s be redelivered to %[4]s and %[1]s%[5]d skipped", atLeast,
		format.Plural(again, "message"), will, r.group, skipped)
	if newQueues == len(plan) {
		what = fmt.Sprintf("it is unknown how many messages %s be redelivered or skipped", will)
	}
	if r.apply {
		what = "offsets reset: " + what
	} else {
		what += ". This was a dry run; pass --yes to apply it."
	}
	if newQueues > 0 {
		what += fmt.Sprintf("\n%s had no committed offset in %s; from the new offset it will receive %s.", r.group,
			format.Plural(newQueues, "queue"), format.Plural(backlog, "message"))
	}
	if slices.ContainsFunc(plan, func(p admin.OffsetReset) bool { return p.Estimated }) {
		what += "\nThese counts are estimates, because not every message was checked against the group's filter."
	}
	if again > 0 && !subscribed {
		what += fmt.Sprintf("\nThe consumers of %s do not subscribe to %s, so nothing is redelivered until one does.", r.group, r.topic)
	}
	_, err := fmt.Fprintln(out, what)
	return err
}

func storedAt(millis int64) string {
	if millis <= 0 {
		return "-"
	}
	return time.UnixMilli(millis).Format(time.RFC3339)
}
