package main

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/ui/api"
)

// reviewFlags holds the flags of the review command.
type reviewFlags struct {
	client
	from, to, group, topic string
	file, format           string
	late                   time.Duration
}

func reviewCommand() *cobra.Command {
	f := reviewFlags{late: review.DefaultLate}
	f.Timeout = time.Minute
	x := &cobra.Command{
		Use: "review", Args: asUsed,
		Short: "Show what went wrong in a past time range, and which messages it affected",
		Example: "  contrail review --from 10:00 --to 10:30\n" +
			"  contrail review --from 2h --group billing --late 5m --file affected.xlsx",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.flags(x)
	x.Flags().StringVar(&f.from, "from", "", `start, such as 2h or "2026-11-24 15:04" (default an hour before --to)`)
	x.Flags().StringVar(&f.to, "to", "", "end (default now)")
	x.Flags().StringVar(&f.group, "group", "", "review only this consumer group")
	x.Flags().StringVar(&f.topic, "topic", "", "review only this topic")
	x.Flags().Var((*parse.DurationFlag)(&f.late), "late", "the wait from which a message counts as late")
	x.Flags().StringVar(&f.file, "file", "", "write all affected messages to this file, or with - to standard output")
	x.Flags().StringVar(&f.format, "format", "", "csv, jsonl or xlsx (default the file's extension, or csv)")
	return x
}

func (f *reviewFlags) run(cmd *cobra.Command) error {
	q := url.Values{"late": {f.late.String()}, "group": {f.group}, "topic": {f.topic}}
	for name, value := range map[string]string{"from": f.from, "to": f.to} {
		if value == "" {
			continue
		}
		at, err := parse.Time(value, time.Now()) // in the user's time zone, which the server does not know
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
		q.Set(name, strconv.FormatInt(at.UnixMicro(), 10))
	}
	if f.file == "" && f.format == "" {
		var r api.Review
		return f.call(cmd, "/api/v1/review", q, &r, func(w io.Writer) { printReview(w, &r) })
	}
	q.Set("format", strings.ToLower(cmp.Or(f.format, strings.TrimPrefix(filepath.Ext(f.file), "."), "csv")))
	return f.Export(cmd, "/api/v1/review/export", q, f.file)
}

func printReview(w io.Writer, out *api.Review) {
	r, local := &out.Review, catalog.Locale{Zone: time.Local}
	duration := func(micros int64) string { return local.Duration(time.Duration(micros) * time.Microsecond) }
	fmt.Fprintf(w, "Review of %s to %s\n", local.Time(r.FromMicros), local.Time(r.ToMicros))
	if len(r.Findings) == 0 && r.Complete {
		fmt.Fprintln(w, "\nNo problem started in this range.")
	} else if len(r.Findings) == 0 {
		fmt.Fprintln(w, "\nNo problem was found, but the review is incomplete; see the notes.")
	}
	for i := range r.Findings {
		f := &r.Findings[i]
		end := "and had not ended by " + local.Time(r.ReadToMicros)
		if f.UntilMicros > 0 {
			end = "and ended by " + local.Time(f.UntilMicros)
		}
		fmt.Fprintf(w, "\n%s: %s\n  Started %s %s\n", f.Severity, oneLine(f.Title),
			local.Time(cmp.Or(f.SinceMicros, f.DetectedMicros)), end)
		for _, e := range f.Evidence {
			fmt.Fprintln(w, " ", oneLine(e.Text))
		}
	}
	if len(r.Impact) > 0 {
		fmt.Fprintf(w, "\nGROUP\tTOPIC\tDEAD-LETTERED\tRETRIED\tDUPLICATED\tLATE (OVER %s)\tLONGEST WAIT\n",
			duration(r.LateMicros))
		for _, i := range r.Impact {
			longest := "-"
			if i.Late > 0 {
				longest = duration(i.LongestMicros)
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%s\n", cmp.Or(oneLine(i.Group), "(producers)"), oneLine(i.Topic),
				i.DeadLettered, i.Retried, i.Duplicated, i.Late, longest)
		}
		fmt.Fprintln(w, "\nTo list these messages with their keys, add --file affected.csv.")
	} else if r.Complete {
		fmt.Fprintln(w, "No message was late, retried, duplicated or dead-lettered.")
	}
	if len(r.Notes) > 0 {
		fmt.Fprintln(w, "\nNotes:")
	}
	for i := range r.Notes {
		fmt.Fprintln(w, " ", oneLine(r.Notes[i].Text))
	}
}
