package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// reset is what `group reset-offset` is to do.
type reset struct {
	*target
	group, topic, to string
	queue            int32
	offset           int64
	apply            bool
}

func groupCommand() *cobra.Command {
	w := &target{output: "text"}
	c := &cobra.Command{Use: "group", Short: "Consumer groups: where they are in their queues"}
	w.place(c.PersistentFlags())
	c.AddCommand(w.listGroupsCommand(), w.showGroupCommand(), w.createGroupCommand(), w.resetCommand(),
		w.deleteGroupCommand(), checkGroupCommand())
	return c
}

func (w *target) resetCommand() *cobra.Command {
	r := &reset{target: w}
	c := &cobra.Command{
		Use: "reset-offset GROUP", Short: "Show what a group would get again or never get, and with --yes move it",
		Args: asUsed,
		Long: "Without --yes nothing is changed. A group need not be online; one that is takes it with its next pull, and Java's and Go's clients then pause for ten seconds.",
		RunE: func(cmd *cobra.Command, args []string) error {
			r.group = args[0]
			return r.run(cmd.OutOrStdout())
		},
	}
	f := c.Flags()
	w.form(f)
	f.StringVar(&r.topic, "topic", "", "topic to be moved in")
	f.StringVar(&r.to, "to", "", "earliest, latest, or a time such as 2026-10-31T08:00:00+08:00")
	f.Int32Var(&r.queue, "queue", -1, "one queue (default all)")
	f.Int64Var(&r.offset, "offset", -1, "offset in --queue, instead of --to")
	f.BoolVar(&r.apply, "yes", false, "do it")
	return c
}

func (r *reset) run(out io.Writer) error {
	fields, err := r.fields()
	if err != nil {
		return err
	}
	groups, err := r.chosen()
	if err != nil {
		return err
	}
	plan, with, err := r.PreviewReset(groups, fields)
	if err != nil {
		return err
	}
	for i := range with {
		if !r.apply {
			break
		}
		if _, err := admin.AskGroup(&with[i], wire.ResetOffset, nil, fields...); err != nil {
			return fmt.Errorf("%s: %w (moved before: %d of %d broker groups)", with[i].Name, err, i, len(with))
		}
	}
	if r.output == "json" {
		return json.NewEncoder(out).Encode(map[string]any{"applied": r.apply, "group": r.group, "topic": r.topic,
			"queues": plan})
	}
	return r.show(out, plan)
}

// fields is the request's header.
func (r *reset) fields() ([]rpc.Field, error) {
	millis := int64(-1)
	switch {
	case r.topic == "":
		return nil, errors.New("--topic is needed")
	case (r.to == "") == (r.offset < 0):
		return nil, errors.New("name either --to or --offset")
	case r.offset >= 0 && r.queue < 0:
		return nil, errors.New("--offset needs --queue: each queue has offsets of its own")
	case r.to == "earliest":
		millis = 0
	case r.to != "" && r.to != "latest":
		t, err := parse.Time(r.to, time.Now())
		if err != nil {
			return nil, fmt.Errorf("--to must be earliest, latest or a time: %w", err)
		}
		millis = max(0, t.UnixMilli())
	}
	return admin.ResetFields(r.group, r.topic, r.queue, millis, r.offset), nil
}

func (r *reset) show(out io.Writer, plan []admin.Moved) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "BROKER GROUP\tQUEUE\tCOMMITTED\tNEW\tAGAIN\tSKIPPED\tSTORED FROM\tTO")
	again, skipped, begins, gets := int64(0), int64(0), 0, int64(0)
	for _, p := range plan {
		again, skipped = again+p.Again, skipped+p.Skipped
		if p.Committed < 0 {
			begins, gets = begins+1, gets+p.Max-p.To
		}
		committed := strconv.FormatInt(p.Committed, 10)
		if p.Committed < 0 {
			committed = "-"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%d\t%s\t%s\n", p.BrokerGroup, queueName(p.QueueID), committed, p.To,
			p.Again, p.Skipped, storedAt(p.Oldest), storedAt(p.Newest))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	what := fmt.Sprintf("%d messages would be delivered to %s again, and %d never. Nothing is changed: give --yes to do it.",
		again, r.group, skipped)
	if r.apply {
		what = fmt.Sprintf("moved: %d messages are delivered to %s again, and %d never", again, r.group, skipped)
	}
	if begins > 0 {
		what += fmt.Sprintf("\n%s had no place in %s yet: it begins at the new one, with %s that are stored.", r.group,
			plural(begins, "queue"), plural(int(gets), "message"))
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
