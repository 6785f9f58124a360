package replays

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/ui/api"
)

// Command returns the "contrail replay" command.
func Command() *cobra.Command {
	c := &replayClient{}
	c.Timeout = time.Minute
	r := &cobra.Command{Use: "replay", Short: "Deliver selected messages to one consumer group again"}
	c.Flags(r)
	var resume api.ResumeReplay
	var file string
	resumeCmd := &cobra.Command{
		Use: "resume ID", Short: "Continue a stopped replay, skip the wait for its first message, or change its rate",
		Args: cli.ArgsFromUse, Example: "  contrail replay resume k3j5h2q7xa --rate 500",
		RunE: func(cmd *cobra.Command, args []string) error { return c.change(cmd, args[0], "/resume", resume) },
	}
	resumeCmd.Flags().IntVar(&resume.Rate, "rate", 0, "messages per second (default the previous rate)")
	export := &cobra.Command{
		Use: "export ID", Short: "Write a replay's messages as CSV, each with its outcome", Args: cli.ArgsFromUse,
		Example: "  contrail replay export k3j5h2q7xa --file replay.csv",
		RunE: func(cmd *cobra.Command, args []string) error {
			path, err := c.pathOf(cmd, args[0])
			if err != nil {
				return err
			}
			return c.Export(cmd, path+"/export", nil, file)
		},
	}
	export.Flags().StringVar(&file, "file", "", "the file to write (default standard output)")
	r.AddCommand(c.startCommand(), resumeCmd, connect.Ignores(export, "output"), &cobra.Command{
		Use: "list [GROUP]", Short: "List replays and their progress, newest first", Args: cobra.MaximumNArgs(1),
		Example: "  contrail replay list billing",
		RunE: func(cmd *cobra.Command, args []string) error {
			var all api.Replays
			return c.Call(cmd, "/api/v1/replays", url.Values{"group": args}, &all, func(w io.Writer) { printReplays(w, all.Replays...) })
		},
	}, &cobra.Command{
		Use: "stop ID", Short: "Stop a replay, so that it can be resumed later", Args: cli.ArgsFromUse,
		Example: "  contrail replay stop k3j5h2q7xa",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.change(cmd, args[0], "/stop", api.None{}) },
	})
	return r
}

type replayClient struct{ cli.ConsoleClient }

func replaysPath(group string) string { return "/api/v1/groups/" + url.PathEscape(group) + "/replays" }

// pathOf returns the API path of a replay.
func (c *replayClient) pathOf(cmd *cobra.Command, id string) (string, error) {
	body, err := c.Get(cmd.Context(), "/api/v1/replays", nil)
	var all api.Replays
	if err == nil {
		err = json.Unmarshal(body, &all)
	}
	if err != nil {
		return "", err
	}
	for _, r := range all.Replays {
		if strings.EqualFold(r.ID, strings.TrimSpace(id)) {
			return replaysPath(r.Group) + "/" + r.ID, nil
		}
	}
	return "", fmt.Errorf("no replay has the ID %q; contrail replay list shows the IDs", id)
}

func (c *replayClient) change(cmd *cobra.Command, id, action string, body any) error {
	path, err := c.pathOf(cmd, id)
	if err != nil {
		return err
	}
	var r api.Replay
	return c.Send(cmd, path+action, body, &r, func(w io.Writer) { printReplays(w, r) })
}

func (c *replayClient) startCommand() *cobra.Command {
	var (
		r        api.ReplayRequest
		from, to string
		late     time.Duration
		apply    bool
	)
	sel := &r.Selection
	start := &cobra.Command{
		Use: "start GROUP", Short: "Replay messages to a consumer group; a dry run unless --yes is given", Args: cli.ArgsFromUse,
		Long: "Replay messages to a consumer group. By default, it selects the messages that the group acknowledged in the " +
			"time range. Without --yes, the command only shows what would be replayed. The replay runs in the cluster, and " +
			"continues after the command has ended.\n\n" +
			"The manual (docs/consumer-groups.md) explains which messages each selection includes, and what consumers receive.",
		Example: "  contrail replay start billing --from 10:02 --to 10:17 --consumer '10.0.3.7@*' --consumer '10.0.3.8@*'\n" +
			"  contrail replay start billing --by stored --topic orders --tag refund --from 2h --rate 20 --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			for name, f := range map[string]struct {
				text string
				into *int64
			}{"from": {from, &sel.FromMicros}, "to": {to, &sel.ToMicros}} {
				if f.text == "" {
					continue
				}
				at, err := parse.Time(f.text, time.Now()) // in the user's time zone, which the server does not know
				if err != nil {
					return fmt.Errorf("--%s: %w", name, err)
				}
				*f.into = at.UnixMicro()
			}
			sel.LateMicros = late.Microseconds()
			if apply {
				return c.start(cmd, args[0], &r)
			}
			var p api.ReplayPreview
			return c.Send(cmd, replaysPath(args[0])+"/preview", r, &p, func(w io.Writer) {
				printReplayPreview(w, args[0], &p)
				fmt.Fprintln(w, "\nThis was a dry run; pass --yes to start the replay.")
			})
		},
	}
	f := start.Flags()
	f.StringArrayVar(&sel.Next, "next", nil, "select the acknowledged messages of --topic whose keys never reached this step, such as bookings or "+
		"payments/captured; repeat it for alternatives")
	f.StringVar(&sel.KeyPrefix, "key-prefix", "", "with --next, expect only the keys that start with this text")
	f.BoolVar(&sel.ByTrace, "by-trace", false, "with --next, expect the trace ID instead of the keys")
	f.StringVar(&sel.IDField, "id-field", "", "with --next, expect this business ID instead of the keys, such as orderSn")
	f.StringVar(&sel.PrefixChanges, "prefix-change", "", "with --next, a key also counts as arrived with this change of its prefix, such as ORD=PAY- or =PAY_")
	f.StringVar(&sel.NextIDField, "next-id-field", "", "with --next, the business ID in which it must appear (default any, with --id-field)")
	f.StringVar(&from, "from", "", `start of the time range, such as 2h or "2026-11-24 15:04"`)
	f.StringVar(&to, "to", "", "end of the time range (default now)")
	f.StringVar(&sel.By, "by", "", "what happened in the time range: acknowledged (the default) or stored")
	f.StringSliceVar(&sel.Consumers, "consumer", nil, "only what this client ID acknowledged; * matches any text; repeatable")
	f.StringVar(&sel.Effect, "effect", "", "select a review's impact list: dead-lettered, retried, redelivered, sent-twice, same-id or late")
	f.Var((*parse.DurationFlag)(&late), "late", "with --effect late, the minimum wait; 0 means 30s")
	f.StringSliceVar(&sel.IDs, "id", nil, "select this message ID; repeatable")
	f.StringVar(&sel.Topic, "topic", "", "only this topic (default all that the group consumes)")
	f.StringVar(&sel.Key, "key", "", "only messages with this key or, if none has it, with this business ID")
	f.StringVar(&sel.KeyField, "field", "", cli.FieldUsage)
	f.StringVar(&sel.Tag, "tag", "", "only messages with this tag")
	f.StringVar(&sel.ProducerGroup, "producer-group", "", "only messages from this producer group")
	f.StringVar(&sel.Client, "producer", "", "only messages from this producer's client ID or address")
	f.StringVar(&sel.DeliveredTo, "delivered-to", "", "only messages that were delivered to this consumer group")
	f.StringVar(&sel.Trace, "trace", "", "only messages with this trace ID")
	f.StringVar(&sel.State, "state", "", "only copies in this state: fired, retried, dead or acked-with-error")
	f.StringVar(&sel.Error, "error", "", "only messages for which the group's handler reported the error with this ID")
	f.IntVar(&r.Rate, "rate", 100, "messages per second")
	f.BoolVar(&r.SkipTrial, "skip-trial", false, "do not wait for the group to consume the first message before delivering the rest")
	f.BoolVar(&r.Again, "again", false, "also deliver messages that an earlier replay delivered")
	f.StringVar(&r.Reason, "reason", "", "why the messages are replayed, for the list and the audit log")
	f.BoolVar(&apply, "yes", false, "start the replay instead of doing a dry run")
	return start
}

// start starts a replay, unless its preview shows that there is nothing to deliver.
func (c *replayClient) start(cmd *cobra.Command, group string, r *api.ReplayRequest) error {
	var p api.ReplayPreview
	body, err := c.Post(cmd.Context(), replaysPath(group)+"/preview", r)
	if err == nil {
		err = json.Unmarshal(body, &p)
	}
	if err != nil {
		return err
	}
	n := p.Counts.Replayed + p.Selected - p.Counts.Sum()
	if n == 0 {
		return fmt.Errorf("nothing to replay: %s", cmp.Or(skippedText(&p.Counts), "the selection is empty"))
	}
	for _, code := range p.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", cmp.Or(replayWarnings[code], code))
	}
	if mixesErrors(&p) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", mixedErrorsWarning)
	}
	var started api.Replay
	return c.Send(cmd, replaysPath(group), p.Request, &started, func(w io.Writer) {
		fmt.Fprintf(w, "Started replay %s of up to %s to %s. To follow it, run: contrail replay list %[3]s\n", started.ID,
			format.Plural(n, "message"), group)
	})
}

var replayWarnings = map[string]string{
	replay.WarnUnacknowledged: "The consumers hold messages that they have not acknowledged yet, and the selection does not include those. If you need them too, preview again in a few seconds with a later end.",
	replay.WarnUnindexedStep:  "Some messages may be left out, because not all business IDs of these steps are indexed. Check them with contrail message grep.",
	replay.WarnIncomplete:     "The trail has gaps in this time range, so the selection may miss messages.",
	replay.WarnStillStopping:  "Keys were still stopping a moment ago. Make sure that the faulty consumer is gone, or it may lose the replayed messages too.",
	replay.WarnMayBeHeld:      "Some keys may still be waiting inside the application, such as in a thread pool or an outbox. Rule that out, or they may be handled twice.",
	replay.WarnUsualShare:     "This step has never passed on nearly all keys, so some have probably stopped on purpose. The replay handles those again too.",
	replay.WarnUnindexed:      "The business IDs of some messages in this time range are not indexed, so the selection may miss them.",
	replay.WarnStillOnline:    "A selected consumer is still online, and may receive the replayed messages. Stop it first.",
	replay.WarnRemoved:        "Some selected messages were discarded when their broker group was removed. Have their producers send them again.",
	replay.WarnOffline:        "No consumer is online. The messages will wait in the group's retry topic.",
	replay.WarnPaused:         "The group is paused. The replay waits until you resume what is paused.",
	replay.WarnFiltersDiffer:  "The group had several subscriptions to one topic. A message that matches any of them is replayed.",
}

// skippedText describes the messages that a replay does not deliver.
func skippedText(c *api.ReplayCounts) string {
	var parts []string
	for i, n := range []int64{c.Missing, c.Already, c.Filtered, c.Pending, c.Rejected, c.Arrived, c.Underway} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", []string{"no longer stored", "already replayed",
				"excluded by the subscription", "not consumed yet", "with properties that are too large",
				"whose keys have arrived in the meantime", "whose keys are late or still underway"}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

func printReplayPreview(w io.Writer, group string, p *api.ReplayPreview) {
	sel := &p.Request.Selection
	fmt.Fprintf(w, "Would replay %d of %s to %s, at %d per second. Their order is not restored.\n", p.Counts.Replayed,
		format.Plural(p.Selected, "selected message"), group, p.Request.Rate)
	if unchecked := p.Selected - p.Counts.Sum(); unchecked > 0 {
		fmt.Fprintf(w, "The newest %d were not checked, and are also replayed if they can be.\n", unchecked)
	}
	if skipped := skippedText(&p.Counts); skipped != "" {
		fmt.Fprintf(w, "Skipped: %s.\n", skipped)
	}
	if p.Counts.Underway > 0 && p.Counts.Replayed > 0 {
		fmt.Fprintln(w, "The replay waits for the keys that are underway, and delivers only those that then do not arrive.")
	}
	if sel.KeyField != "" && sel.Key == "" {
		fmt.Fprintf(w, "Selected by the business ID in %s.\n", cli.OneLine(sel.KeyField))
	} else if sel.FromMicros > 0 {
		fmt.Fprintf(w, "Time range: %s to %s\n", terminal.FormatTime(sel.FromMicros/1000), terminal.FormatTime(sel.ToMicros/1000))
	}
	for _, code := range p.Warnings {
		fmt.Fprintln(w, "Warning:", cmp.Or(replayWarnings[code], code))
	}
	printReplayErrors(w, p)
	if len(p.Consumers) > 0 {
		fmt.Fprintln(w)
		terminal.WriteRow(w, "CONSUMER", "SELECTED", "OFFSETS ACKNOWLEDGED", "FIRST", "LAST")
	}
	for _, a := range p.Consumers {
		selected := "no"
		if len(sel.Consumers) == 0 || slices.Contains(sel.Consumers, a.Client) {
			selected = "yes"
		}
		terminal.WriteRow(w, cmp.Or(a.Client, "(unknown)"), selected, fmt.Sprint(a.Offsets), terminal.FormatTime(a.FirstMicros/1000), terminal.FormatTime(a.LastMicros/1000))
	}
	if p.Counts.Missing > 0 {
		fmt.Fprintln(w)
		terminal.WriteRow(w, "NO LONGER STORED", "TOPIC", "KEYS")
	}
	for _, m := range p.Examples {
		if m.Outcome == inspect.ReplayMissing {
			terminal.WriteRow(w, m.ID, m.Topic, m.BusinessID.Or(strings.Join(m.Keys, " ")))
		}
	}
}

func printReplays(w io.Writer, all ...api.Replay) {
	terminal.WriteRow(w, "ID", "GROUP", "STATE", "REPLAYED", "SELECTED", "STARTED", "BY", "NOTE")
	for i := range all {
		r := &all[i]
		var notes []string
		switch {
		case r.Cause == replay.CauseUser:
			notes = append(notes, "stopped by "+r.Detail)
		case r.Cause == replay.CauseTrialFailed:
			notes = append(notes, "the group failed to consume the first message, "+r.TrialID)
		case r.Cause == replay.CauseTrialStopped:
			notes = append(notes, "no key of the trial, which started with "+r.TrialID+", has arrived: check that this is the right group, and that it is fixed")
		case r.Cause == replay.CauseUnderway:
			notes = append(notes, "waiting for keys that may still arrive")
		case r.Cause != "":
			notes = append(notes, r.Cause+": "+r.Detail)
		case r.State == replay.Trying && r.TrialID != "" && r.Request.Selection.By == replay.SelectUnfollowed:
			notes = append(notes, "waiting for the key of "+r.TrialID+" to reach the next step")
		case r.State == replay.Trying && r.TrialID != "":
			notes = append(notes, "waiting for the group to consume "+r.TrialID)
		}
		if skipped := skippedText(&r.Counts); skipped != "" {
			notes = append(notes, "skipped "+skipped)
		}
		if r.Incomplete {
			notes = append(notes, "the trail has gaps, so the selection and the counts may miss messages")
		}
		terminal.WriteRow(w, r.ID, r.Group, r.State, fmt.Sprint(r.Counts.Replayed), fmt.Sprint(r.Selected), terminal.FormatTime(r.StartedAt), r.By,
			cmp.Or(strings.Join(notes, "; "), "-"))
	}
}
