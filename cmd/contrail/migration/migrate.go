package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/migrate"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

const migrationPath = "/api/v1/migration"

// migrator runs the subcommands of "migrate". The cluster does the work, and the command only requests and watches it.
type migrator struct {
	cli.ConsoleClient
	sourceFlags
	step                              api.MigrationStep
	poll, maxPause, dueAfter          time.Duration
	apply, noWait, ordered, unordered bool
}

// MigrateCommand returns the "contrail migrate" command.
func MigrateCommand() *cobra.Command {
	m := &migrator{maxPause: migrate.DefaultMaxPause, dueAfter: migrate.DefaultDueAfter}
	root := &cobra.Command{Use: "migrate", Short: "Move running clients from Apache RocketMQ to this cluster"}
	m.Flags(root)
	for _, c := range migrationSteps() {
		c.Args, c.RunE, c.Long = cli.ArgsFromUse, m.run, c.Short+".\n\n"+c.Long
		root.AddCommand(c)
		f, is := c.Flags(), func(names ...string) bool { return slices.Contains(names, c.Name()) }
		if is("check", "join") {
			m.sourceFlags.define(f)
		}
		if !is("check") {
			f.BoolVar(&m.apply, "yes", false, "take the step instead of previewing it")
			f.StringSliceVar(&m.step.Stopped, "stopped", nil, "permanently stopped Apache brokers, whose messages are abandoned")
		}
		if is("check", "join", "shift", "back", "finish", "leave") {
			f.StringSliceVar(&m.step.Accept, "accept", nil, "go on despite the risk that a blocked step has named; repeatable")
		}
		if is("join") {
			f.Var((*parse.DurationFlag)(&m.poll), "route-poll", "longest interval at which a client polls its routes (default 30s)")
		}
		if is("shift") {
			f.IntVar(&m.step.Share, "share", 100, "percentage of the sends that go to Contrail")
			f.BoolVar(&m.ordered, "ordered", false, "keep the order per key, with a pause in sending")
			f.BoolVar(&m.unordered, "unordered", false, "do not keep the order, and do not pause")
			c.MarkFlagsMutuallyExclusive("ordered", "unordered")
		}
		if is("shift", "back") {
			f.Var((*parse.DurationFlag)(&m.maxPause), "max-pause", "leave an ordered topic where it was if its pause takes longer")
		}
		if is("shift", "back", "carry", "finish", "leave") {
			f.StringSliceVar(&m.step.IgnoreGroups, "ignore-group", nil, "do not wait for this consumer group, which may lose messages or their order; repeatable")
		}
		if is("shift", "back", "carry") {
			f.BoolVar(&m.noWait, "no-wait", false, "return once the step has started")
		}
		if is("carry") {
			f.Var((*parse.DurationFlag)(&m.dueAfter), "due-after", "leave the messages that are due within this time on Apache, and keep as much time to stop its brokers")
		}
	}
	root.AddCommand(&cobra.Command{
		Use: "status", Short: "Show where each topic's sends go, what has changed on Apache, and how to undo the shifts", Args: cli.ArgsFromUse,
		Example: "  contrail migrate status",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var s api.Migration
			return m.Call(cmd, migrationPath, nil, &s, func(w io.Writer) { printMigration(w, &s) })
		},
	})
	return connect.Ignores(root, "unmask")
}

func (m *migrator) run(cmd *cobra.Command, topics []string) error {
	as, err := m.credentials()
	if err != nil {
		return err
	}
	s := &m.step
	if s.Share < 1 || s.Share > 100 {
		return fmt.Errorf("invalid --share %d: must be from 1 to 100; contrail migrate back returns all sends to Apache", s.Share)
	}
	if m.maxPause < time.Second || m.dueAfter < time.Second {
		return fmt.Errorf("invalid duration %v: must be at least 1s", min(m.maxPause, m.dueAfter))
	}
	s.Step, s.Topics, s.NameServers, s.Cluster = cmd.Name(), topics, m.from.NameServers, m.from.Name
	s.AccessKey, s.Secret = as.AccessKey, as.SecretKey
	m.SendsSecret = s.Secret != ""
	s.PollMillis, s.MaxPauseMillis, s.DueAfterMillis = m.poll.Milliseconds(), m.maxPause.Milliseconds(), m.dueAfter.Milliseconds()
	if m.ordered || m.unordered {
		s.Ordered = &m.ordered
	}
	path := migrationPath + "/preview"
	if m.apply {
		path = migrationPath + "/steps"
	}
	if err := cli.CheckOutput(m.Output); err != nil {
		return err
	}
	m.Timeout = time.Hour
	body, err := m.Post(cmd.Context(), path, s)
	if err != nil {
		return err
	}
	var plan api.MigrationPlan
	err = errors.Join(json.Unmarshal(body, &plan), m.Print(cmd, path, body, &plan, func(w io.Writer) { printMigrationPlan(w, &plan) }))
	switch {
	case err != nil:
		return err
	case plan.Blocked:
		return errors.New("the step is blocked; nothing was changed")
	case m.apply && s.Step == "leave":
		fmt.Fprintln(cmd.ErrOrStderr(), "The migration has ended.")
	case m.apply && !m.noWait:
		return m.watch(cmd)
	case !m.apply && s.Step != "check":
		fmt.Fprintln(cmd.ErrOrStderr(), "This was a preview; pass --yes to take the step.")
	}
	return nil
}

// watch reports the step's progress until it ends.
func (m *migrator) watch(cmd *cobra.Command) error {
	m.Timeout = 0
	shown := map[string]string{}
	for {
		var s api.Migration
		body, err := m.Get(cmd.Context(), migrationPath, nil)
		if err == nil {
			err = json.Unmarshal(body, &s)
		}
		if err != nil {
			return fmt.Errorf("stopped watching (%v); the step continues in the cluster, and contrail migrate status shows it", err)
		}
		var running, failed bool
		show := func(name string, active bool, n api.MigrationNote) {
			if shown[name] != n.Text {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s %s: %s\n", time.Now().Format(time.TimeOnly), name, n.Text)
			}
			shown[name], running, failed = n.Text, running || active, failed || n.Level == inspect.NoteBlocker
		}
		for _, t := range s.Topics {
			if slices.Contains(m.step.Topics, t.Name) {
				show(t.Name, t.Phase != "", t.Note)
			}
		}
		if m.step.Step == "carry" && s.Carry != nil {
			show("carry", s.Carry.Running, s.Carry.Note)
		}
		if !running && failed {
			return errors.New("the step did not complete; it is safe to run it again")
		} else if !running {
			fmt.Fprintln(cmd.ErrOrStderr(), s.Summary.Text)
			return nil
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func printMigration(w io.Writer, s *api.Migration) {
	fmt.Fprintln(w, s.Summary.Text)
	printMigrationNotes(w, s.Notes)
	printMigrationTopics(w, s.Topics)
	if s.Carry != nil {
		fmt.Fprintf(w, "\nCarry: %s\n", s.Carry.Note.Text)
	}
	if len(s.Undo) > 0 {
		fmt.Fprintln(w, "\nUse contrail migrate back to undo a shift. Keep these commands in case Contrail is down; they do not keep the order:")
	}
	for _, command := range s.Undo {
		fmt.Fprintln(w, " ", command)
	}
}

func printMigrationTopics(w io.Writer, topics []api.MigrationTopic) {
	for i, t := range topics {
		if i == 0 {
			fmt.Fprintln(w)
			terminal.WriteRow(w, "TOPIC", "TYPE", "TO CONTRAIL", "STATUS")
		}
		share := strconv.Itoa(t.Share) + "%"
		if t.Target != t.Share {
			share += fmt.Sprintf(" → %d%%", t.Target)
		}
		if t.Ordered {
			t.Type += ", ordered"
		}
		terminal.WriteRow(w, t.Name, t.Type, share, t.Note.Text)
	}
}

func printMigrationNotes(w io.Writer, notes []api.MigrationNote) {
	for _, n := range notes {
		fmt.Fprintln(w, map[string]string{inspect.NoteBlocker: "Blocked: ", inspect.NoteWarning: "Note: "}[n.Level]+n.Text)
	}
}

func printMigrationPlan(w io.Writer, p *api.MigrationPlan) {
	printMigrationNotes(w, p.Notes)
	for i, b := range p.Brokers {
		if i == 0 {
			fmt.Fprintln(w)
			terminal.WriteRow(w, "APACHE BROKER", "STATE", "WRITABLE TOPICS", "BACKLOG", "TRANSACTIONS", "SCHEDULED", "DEAD LETTERS")
		}
		row := []string{b.Name, b.State}
		for _, n := range []int64{b.Writable, b.Backlog, b.Transactions, b.Scheduled, b.DeadLetters} {
			row = append(row, "?")
			if b.State != "unknown" {
				row[len(row)-1] = strconv.FormatInt(n, 10)
			}
		}
		terminal.WriteRow(w, row...)
	}
	printMigrationTopics(w, p.Topics)
	for i, c := range p.Clients {
		if i == 0 {
			fmt.Fprintln(w)
			terminal.WriteRow(w, "ROLE", "GROUP", "CLIENT", "LANGUAGE", "VERSION")
		}
		terminal.WriteRow(w, c.Role, c.Group, c.ID, c.Language, c.Version)
	}
}
