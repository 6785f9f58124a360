package tracking

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
)

// flowFlags holds the flags of the flow command.
type flowFlags struct {
	cli.ConsoleClient
	from, to            string
	next, group, reason string
	file, format        string
	limit               int
}

// FlowCommand returns the "contrail flow" command.
func FlowCommand() *cobra.Command {
	var f flowFlags
	x := &cobra.Command{
		Use: "flow [TOPIC]", Args: cobra.MaximumNArgs(1),
		Short: "Show the steps that keys take from a topic, and list those that stopped",
		Long: "Show the steps that keys take from a topic, and list those that stopped. A step is a topic, or a topic and a tag as in " +
			"orders/paid. Business IDs in bodies, such as orderSn, are followed like keys. Without a topic, the command shows every flow.",
		Example: "  contrail flow orders\n" +
			"  contrail flow orders/paid --next bookings\n" +
			"  contrail flow orders/paid --next bookings --from 24h --file missing.csv",
	}
	f.Flags(x)
	f.RunsJobs(x, f.run)
	x.Flags().StringVar(&f.from, "from", "", `start, such as 24h or "2026-11-24 15:04" (default an hour before --to)`)
	x.Flags().StringVar(&f.to, "to", "", "end (default now)")
	x.Flags().StringVar(&f.next, "next", "", "list the keys that have not reached this step")
	x.Flags().StringVar(&f.group, "group", "", "with --next, the consumer group that performs the step (default inferred)")
	x.Flags().StringVar(&f.reason, "reason", "", "with --next, list only the keys with this reason: "+strings.Join(flows.Reasons, ", "))
	x.Flags().IntVar(&f.limit, "limit", 20, "with --next, the maximum number of keys to print, up to 1000")
	x.Flags().StringVar(&f.file, "file", "", "with --next, write all keys to this file; - means standard output")
	x.Flags().StringVar(&f.format, "format", "", "csv, jsonl or xlsx (default the file's extension, or csv)")
	return x
}

func (f *flowFlags) run(cmd *cobra.Command) error {
	q := url.Values{"topic": cmd.Flags().Args()}
	if err := cli.SetRange(q, f.from, f.to); err != nil {
		return err
	}
	if f.next == "" {
		if f.file+f.format+f.group+f.reason != "" {
			return errors.New("--file, --format, --group and --reason need --next")
		}
		connect.NoEffect(cmd, "without --next", "limit")
		var all api.Flows
		return f.Call(cmd, "/api/v1/flows", q, &all, func(w io.Writer) { f.printFlows(w, &all) })
	}
	if q.Get("topic") == "" {
		return errors.New("--next needs the topic that the keys come from, as in: contrail flow orders --next bookings")
	}
	q.Set("next", f.next)
	q.Set("group", f.group)
	q.Set("reason", f.reason)
	if f.file+f.format != "" {
		q.Set("format", cli.ExportFormat(cmd, f.format, f.file))
		return f.Export(cmd, "/api/v1/flows/stopped/export", q, f.file)
	}
	q.Set("limit", strconv.Itoa(f.limit))
	var stopped api.StoppedKeys
	return f.Call(cmd, "/api/v1/flows/stopped", q, &stopped, func(w io.Writer) { f.printStopped(w, &stopped) })
}

func (f *flowFlags) text(code string, pairs ...any) string {
	return flows.Section.Text(f.Locale(), code, catalog.Values(pairs...))
}

func (f *flowFlags) printFlows(w io.Writer, all *api.Flows) {
	for i := range all.Funnels {
		funnel := &all.Funnels[i]
		fmt.Fprintln(w, cli.OneLine(funnel.Text))
		if r := &funnel.Rows[funnel.Headline]; !r.Reused && (r.MainReason() != "" || r.Missing > 0 && !(r.Steady && r.Exact)) {
			command := commandLine("flow", r.From.String(), "--next", r.Step.String(), "--reason", r.MainReason(), "--from", f.from, "--to", f.to)
			fmt.Fprintln(w, f.text("cli.list", "command", command))
		}
		fmt.Fprintln(w, "\n"+f.text("cli.columns"))
		for n := range funnel.Rows {
			f.printRow(w, funnel.Rows, n)
		}
		fmt.Fprintln(w)
	}
	f.printNotes(w, all.Notes)
}

// printNotes prints notes, and offers the scan for those about unindexed messages.
func (f *flowFlags) printNotes(w io.Writer, notes []api.FlowNote) {
	for _, note := range notes {
		fmt.Fprintln(w, cli.OneLine(note.Text))
		if strings.HasPrefix(note.Code, "unindexed-") {
			command := commandLine("message", "grep", note.Values["topic"], "ID", "--from", cmp.Or(f.from, "1h"), "--to", f.to)
			fmt.Fprintln(w, f.text("cli.scan", "command", command))
		}
	}
}

// maxCandidatesShown keeps the table narrow. The list of stopped keys names them all.
const maxCandidatesShown = 3

func (f *flowFlags) printRow(w io.Writer, rows []flows.Row, n int) {
	r, about := &rows[n], ""
	if !r.Exact {
		about = "~"
	}
	by, reached := r.Producer, about+strconv.FormatUint(uint64(r.Reached)*r.OneIn, 10)
	if r.Group != "" {
		by = f.text("cli.by", "group", r.Group, "evidence", "cli.by-"+r.GroupEvidence)
	} else if n := len(r.Candidates); 0 < n && n <= maxCandidatesShown {
		by = f.text("cli.candidates", "groups", strings.Join(r.Candidates, " / "))
	} else if by != "" {
		by = f.text("cli.producer", "producer", by)
	}
	var share, median, p99 string
	if n > 0 && r.Share >= 0 {
		share = about + f.text("cli.share", "share", r.Share)
	}
	if n > 0 && r.Reached > 0 {
		median, p99 = verdict.Span(r.MedianMicros), verdict.Span(r.P99Micros)
	}
	terminal.WriteRow(w, branches(rows, n)+r.Step.String(), by, reached, share, median, p99, f.notes(r, about))
}

// notes accounts for the keys of the step above that the row does not count as reached.
func (f *flowFlags) notes(r *flows.Row, about string) string {
	var notes []string
	if r.NextIDField != "" {
		notes = append(notes, f.text("cli.field", "field", r.NextIDField))
	}
	if r.Text != "" {
		notes = append(notes, r.Text)
	}
	underwayTold := slices.ContainsFunc(r.Reasons, func(x flows.Reason) bool { return x.Reason == flows.Underway })
	if r.Underway > 0 && !underwayTold {
		notes = append(notes, about+f.text("reason.underway", "keys", uint64(r.Underway)*r.OneIn))
	}
	if r.Elsewhere > 0 {
		var steps []string
		for _, step := range r.Alternatives {
			steps = append(steps, step.String())
		}
		notes = append(notes, about+f.text("cli.elsewhere", "keys", uint64(r.Elsewhere)*r.OneIn, "steps", strings.Join(steps, ", ")))
	}
	if r.Repeated {
		notes = append(notes, f.text("cli.repeated"))
	}
	return strings.Join(notes, "; ")
}

// branches returns the lines that connect a row to the tree.
func branches(rows []flows.Row, n int) (lines string) {
	for depth := 1; depth <= rows[n].Depth; depth++ {
		continues := false
		for _, later := range rows[n+1:] {
			if later.Depth <= depth {
				continues = later.Depth == depth
				break
			}
		}
		switch own := depth == rows[n].Depth; {
		case own && continues:
			lines += "├ "
		case own:
			lines += "└ "
		case continues:
			lines += "│ "
		default:
			lines += "  "
		}
	}
	return lines
}

func (f *flowFlags) printStopped(w io.Writer, s *api.StoppedKeys) {
	fmt.Fprintln(w, cli.OneLine(s.Summary.Text))
	for _, r := range s.Reasons {
		fmt.Fprintln(w, "  "+r.Text)
	}
	for _, d := range s.Differences {
		stopped := float64(d.Chosen) / float64(max(d.ChosenOf, 1))
		arrived := float64(d.Others) / float64(max(d.OthersOf, 1))
		fmt.Fprintln(w, f.text("cli.difference", "text", cli.OneLine(d.Text), "stopped", stopped, "arrived", arrived))
	}
	fmt.Fprintln(w, cli.OneLine(s.Row.EvidenceText))
	f.printNotes(w, s.Notes)
	if sel := s.Replay; sel != nil {
		at := func(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339Nano) }
		args := []string{"replay", "start", s.Row.Group, "--topic", sel.Topic, "--tag", sel.Tag, "--key-prefix", sel.KeyPrefix,
			"--id-field", sel.IDField, "--next-id-field", sel.NextIDField, "--prefix-change", sel.PrefixChanges}
		for _, step := range sel.Next {
			args = append(args, "--next", step)
		}
		if sel.ByTrace {
			args = append(args, "--by-trace")
		}
		advice := "cli.replay"
		if s.ReplayNeedsCheck {
			advice = "cli.replay-doubtful"
		}
		fmt.Fprintln(w, f.text(advice, "command", commandLine(append(args, "--from", at(sel.FromMicros), "--to", at(sel.ToMicros))...)))
	}
	if r := s.Rule; r != nil && s.ExistingRule == "" && s.Row.Worsened {
		fmt.Fprintln(w, f.text("cli.rule", "command", commandLine("alerts", "rule", "set", r.Name, "--event", r.Event, "--topic", r.Topic,
			"--tag", r.Tag, "--other-topic", r.OtherTopic, "--other-tag", r.OtherTag, "--key-prefix", r.KeyPrefix,
			"--id-field", r.IDField, "--other-id-field", r.OtherIDField, "--within", r.Within, "--window", r.Window, "--threshold", r.Threshold)))
	}
	if len(s.Keys) > 0 {
		fmt.Fprintln(w, "\n"+f.text("cli.stopped-columns"))
	}
	for _, k := range s.Keys {
		terminal.WriteRow(w, cmp.Or(k.Key, "-"), k.Reason, terminal.FormatTime(k.StoredMicros/1000), cmp.Or(k.Consumer, "-"), k.ID)
	}
	if more := s.Matching - len(s.Keys); more > 0 {
		fmt.Fprintln(w, f.text("cli.more", "keys", more))
	}
}

// commandLine returns a command that can be pasted into a shell. It leaves out the flags whose value is empty.
func commandLine(args ...string) string {
	words := []string{"contrail"}
	for _, arg := range args {
		isPlain := !strings.ContainsFunc(arg, func(r rune) bool {
			return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:%@", r)
		})
		switch {
		case arg == "":
			words = words[:len(words)-1]
		case isPlain:
			words = append(words, arg)
		default:
			words = append(words, "'"+strings.ReplaceAll(cli.OneLine(arg), "'", `'\''`)+"'")
		}
	}
	return strings.Join(words, " ")
}
