package diagnose

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/ui/api"
)

// reviewFlags holds the flags of the review command.
type reviewFlags struct {
	cli.ConsoleClient
	from, to, group, topic string
	file, format           string
	late                   time.Duration
	exhaustive             bool
}

// ReviewCommand returns the "contrail review" command.
func ReviewCommand() *cobra.Command {
	f := reviewFlags{late: review.DefaultLate}
	x := &cobra.Command{
		Use: "review", Args: cli.ArgsFromUse,
		Short: "Show what went wrong in a past time range, and which messages it affected",
		Long: "Show what went wrong in a past time range, and which messages it affected.\n\n" +
			"The range is rounded to 5 s, and leaves out the last 10 to 15 s before the present. With --group, a review can " +
			"cover a much longer range before it reaches its limits. If the review is incomplete, an export ends with the " +
			"reasons, and the command keeps the file but exits with an error.\n\n" +
			"The manual (docs/diagnosis.md) explains those reasons.",
		Example: "  contrail review --from 10:00 --to 10:30\n" +
			"  contrail review --from 2h --group billing --late 5m --file affected.xlsx",
	}
	f.Flags(x)
	f.RunsJobs(x, f.run)
	x.Flags().StringVar(&f.from, "from", "", `start, such as 2h or "2026-11-24 15:04" (default an hour before --to)`)
	x.Flags().StringVar(&f.to, "to", "", "end (default now)")
	x.Flags().StringVar(&f.group, "group", "", "review only this consumer group")
	x.Flags().StringVar(&f.topic, "topic", "", "review only this topic")
	x.Flags().Var((*parse.DurationFlag)(&f.late), "late", "minimum wait for a message to count as late")
	x.Flags().BoolVar(&f.exhaustive, "exhaustive", false,
		"search for producers' duplicates even among more than ten million messages, as an export always does")
	x.Flags().StringVar(&f.file, "file", "", "write all affected messages to this file; - means standard output")
	x.Flags().StringVar(&f.format, "format", "", "csv, jsonl or xlsx (default the file's extension, or csv)")
	return x
}

func (f *reviewFlags) run(cmd *cobra.Command) error {
	q := url.Values{"late": {f.late.String()}, "group": {f.group}, "topic": {f.topic}}
	if err := cli.SetRange(q, f.from, f.to); err != nil {
		return err
	}
	if f.file == "" && f.format == "" {
		if f.exhaustive {
			q.Set("exhaustive", "1")
		}
		var r api.Review
		return f.Call(cmd, "/api/v1/review", q, &r, func(w io.Writer) { printReview(w, f.Locale(), &r) })
	}
	q.Set("format", cli.ExportFormat(cmd, f.format, f.file))
	return f.Export(cmd, "/api/v1/review/export", q, f.file)
}

func printReview(w io.Writer, locale catalog.Locale, out *api.Review) {
	r := &out.Review
	text := func(code string, pairs ...any) string {
		return findings.Reports.Text(locale, code, catalog.Values(pairs...))
	}
	duration := func(micros int64) string { return locale.Duration(time.Duration(micros) * time.Microsecond) }
	fmt.Fprintln(w, text("review", "from", r.FromMicros, "to", r.ToMicros))
	switch {
	case len(r.Findings) > 0:
	case slices.ContainsFunc(r.Impact, func(i review.Impact) bool { return i.Late+i.DeadLettered+i.Deleted > 0 }):
		fmt.Fprintln(w, "\n"+text("review-harmed"))
	case r.Complete:
		fmt.Fprintln(w, "\n"+text("review-none"))
	default:
		fmt.Fprintln(w, "\n"+text("review-unknown"))
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		code, until := "review-ongoing", r.ReadToMicros
		if f.UntilMicros > 0 {
			code, until = "review-ended", f.UntilMicros
		}
		fmt.Fprintf(w, "\n%s\n  %s\n", text("title", "severity", f.Severity, "title", cli.OneLine(f.Title)),
			text(code, "since", cmp.Or(f.SinceMicros, f.DetectedMicros), "until", until))
		for _, e := range f.Evidence {
			fmt.Fprintln(w, " ", cli.OneLine(e.Text))
		}
	}
	if len(r.Impact) > 0 {
		fmt.Fprintln(w, "\n"+text("review-columns", "late", r.LateMicros))
		for _, i := range r.Impact {
			longest := "-"
			if i.Late > 0 {
				longest = duration(i.LongestMicros)
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%s\n", cmp.Or(cli.OneLine(i.Group), text("review-producers")),
				cli.OneLine(i.Topic), i.Deleted, i.DeadLettered, i.Retried, i.Duplicated, i.Late, longest)
		}
		fmt.Fprintln(w, "\n"+text("review-export"))
	} else if r.Complete {
		fmt.Fprintln(w, text("review-unaffected"))
	}
	if len(r.Notes) > 0 {
		fmt.Fprintln(w, "\n"+text("review-notes"))
	}
	for i := range r.Notes {
		fmt.Fprintln(w, " ", cli.OneLine(r.Notes[i].Text))
	}
}
