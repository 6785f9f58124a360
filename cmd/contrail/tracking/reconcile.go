package tracking

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/ui/api"
)

// maxKeyFileBytes is the server's limit on a file of keys.
const maxKeyFileBytes = 8 << 20

// reconcileFlags holds the flags of the reconcile command.
type reconcileFlags struct {
	cli.ConsoleClient
	topic, group, from, to string
	row, reason            string
	keys, column, field    string
	sheet, encoding        string
	file, format           string
	limit                  int
}

// ReconcileCommand returns the "contrail reconcile" command.
func ReconcileCommand() *cobra.Command {
	var f reconcileFlags
	x := &cobra.Command{
		Use: "reconcile", Args: cli.ArgsFromUse,
		Short: "Account for every message of a topic in a consumer group, or for a list of keys",
		Long: "Account for every message of a topic in a consumer group, or for a list of keys.\n\n" +
			"If a text file of keys is not in UTF-8 and has no byte order mark, pass --encoding. If a workbook's sheet is " +
			"ambiguous, the command asks for --sheet.\n\n" +
			"In a table, the column is found by a header such as key, order " +
			"id or 订单号. A cell is read as the spreadsheet displays it. A number that the spreadsheet may have rounded, a date, " +
			"an error or an uncalculated formula is rejected, so format the column as text before you paste keys into it. " +
			"Leading zeros that a CSV file has lost cannot be detected.\n\n" +
			"The manual (docs/verdicts.md) explains the statement.",
		Example: "  contrail reconcile --topic orders --group billing --from 24h\n" +
			"  contrail reconcile --topic orders --group billing --from 24h --row skipped --file skipped.csv\n" +
			"  contrail reconcile --topic orders --group billing --from 24h --keys orders.xlsx --file results.xlsx",
	}
	f.Flags(x)
	f.RunsJobs(x, f.run)
	x.Flags().StringVar(&f.topic, "topic", "", "topic whose messages to account for (required)")
	x.Flags().StringVar(&f.group, "group", "", "consumer group (required)")
	x.Flags().StringVar(&f.from, "from", "", `start, such as 24h or "2026-11-24 15:04" (default an hour before --to)`)
	x.Flags().StringVar(&f.to, "to", "", "end (default now)")
	x.Flags().StringVar(&f.row, "row", "",
		"list the messages of one row: once, repeated, filtered, dead, skipped, expired, pending or unknown")
	x.Flags().StringVar(&f.reason, "reason", "", "list only the messages with this reason, such as replayed")
	x.Flags().IntVar(&f.limit, "limit", 100, "maximum number of messages or keys to print, up to 1000")
	x.Flags().StringVar(&f.keys, "keys", "", "report what happened to each key or business ID in this CSV, XLSX or text file; - means standard input")
	x.Flags().StringVar(&f.column, "column", "", "name or number of the column of --keys that has the keys (default detected)")
	x.Flags().StringVar(&f.field, "field", "", `field whose business IDs --keys has, such as orderSn, or "key" (default the one that matches most)`)
	x.Flags().StringVar(&f.sheet, "sheet", "", "name of the sheet of --keys that has the keys (default detected)")
	x.Flags().StringVar(&f.encoding, "encoding", "", "encoding of --keys, such as gbk or windows-1252 (default utf-8)")
	x.Flags().StringVar(&f.file, "file", "", "write all messages or keys to this file; - means standard output")
	x.Flags().StringVar(&f.format, "format", "", "csv, jsonl or xlsx (default the file's extension, or csv)")
	return x
}

func (f *reconcileFlags) run(cmd *cobra.Command) error {
	switch {
	case f.topic == "" || f.group == "":
		return errors.New("--topic and --group are required")
	case f.keys != "" && f.row+f.reason != "":
		return errors.New("pass --keys or --row and --reason, not both")
	case f.keys == "" && f.column != "":
		return errors.New("--column needs --keys")
	}
	q := url.Values{"topic": {f.topic}, "group": {f.group}}
	if err := cli.SetRange(q, f.from, f.to); err != nil {
		return err
	}
	if f.file+f.format != "" {
		q.Set("format", cli.ExportFormat(cmd, f.format, f.file))
	}
	if f.keys != "" {
		return f.lookUp(cmd, q)
	}
	connect.NoEffect(cmd, "without --keys", "sheet", "encoding", "field")
	if f.row+f.reason != "" {
		q.Set("row", f.row)
		q.Set("reason", f.reason)
	}
	switch {
	case q.Has("format"):
		return f.Export(cmd, "/api/v1/reconciliation/export", q, f.file)
	case q.Has("row"):
		q.Set("limit", strconv.Itoa(f.limit))
		var page api.ReconciledMessages
		return f.Call(cmd, "/api/v1/reconciliation/messages", q, &page, func(w io.Writer) { printReconciled(w, &page) })
	}
	connect.NoEffect(cmd, "without --row, --reason or --keys", "limit")
	var r api.Reconciliation
	return f.Call(cmd, "/api/v1/reconciliation", q, &r, func(w io.Writer) {
		printStatement(w, f.Locale(), &r.Statement)
		if r.Stored > 0 {
			fmt.Fprintln(w, "\n"+reconcile.Section.Text(f.Locale(), "cli.export", nil))
		}
	})
}

func (f *reconcileFlags) lookUp(cmd *cobra.Command, q url.Values) error {
	in := cmd.InOrStdin()
	if f.keys != "-" {
		file, err := os.Open(f.keys)
		if err != nil {
			return fmt.Errorf("--keys: %w", err)
		}
		defer file.Close()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, maxKeyFileBytes+1))
	if err != nil {
		return fmt.Errorf("--keys: %w", err)
	}
	if len(data) > maxKeyFileBytes {
		return fmt.Errorf("--keys %s: the file exceeds the limit of %d MiB", f.keys, maxKeyFileBytes>>20)
	}
	list := api.KeyList{File: base64.StdEncoding.EncodeToString(data), Column: f.column, Sheet: f.sheet, Encoding: f.encoding, Field: f.field}
	if q.Has("format") {
		return f.ExportPost(cmd, "/api/v1/reconciliation/keys/export", q, list, f.file)
	}
	if f.Output == "json" {
		connect.NoEffect(cmd, "with --keys and --output json", "limit")
	}
	var fates api.KeyFates
	return f.Send(cmd, "/api/v1/reconciliation/keys?"+q.Encode(), list, &fates,
		func(w io.Writer) { printFates(w, f.Locale(), &fates, f.limit) })
}

func printStatement(w io.Writer, locale catalog.Locale, s *reconcile.Statement) {
	text := func(code string, pairs ...any) string {
		return reconcile.Section.Text(locale, "cli."+code, catalog.Values(pairs...))
	}
	fmt.Fprintf(w, "%s\n%s\n\n", cli.OneLine(s.Text), text("period", "from", s.FromMicros, "to", s.ToMicros, "asOf", s.AsOfMicros))
	printTotals(w, s.Rows, s.Stored)
	fmt.Fprintf(w, "%*d  %s\n", len(strconv.FormatInt(s.Stored, 10)), s.Stored, text("total"))
	if s.InLog < s.Stored {
		fmt.Fprintln(w, text("counted", "inLog", s.InLog))
	}
	if s.TopicDeletedMicros > 0 {
		fmt.Fprintln(w, text("topic-deleted", "at", s.TopicDeletedMicros))
	}
	for _, g := range s.Gaps {
		fmt.Fprintln(w, text("gap", "gap", cli.OneLine(g.Text)))
	}
}

// printTotals prints rows with their reasons. The numbers come first, because Chinese text cannot be aligned by length.
func printTotals(w io.Writer, rows []reconcile.RowTotal, total int64) {
	width := len(strconv.FormatInt(total, 10))
	for _, row := range rows {
		fmt.Fprintf(w, "%*d  %s (%s)\n", width, row.Messages, row.Text, row.Row)
		for _, r := range row.Reasons {
			if len(row.Reasons) > 1 || r.Reason != reconcile.FirstAttempt {
				fmt.Fprintf(w, "%*s    %d %s: %s\n", width, "", r.Messages, r.Reason, cli.OneLine(strings.TrimSpace(r.Text+" "+r.Next)))
			}
		}
	}
}

func printReconciled(w io.Writer, page *api.ReconciledMessages) {
	fmt.Fprintln(w, "KEYS\tROW\tREASON\tTIMES\tID\tQUEUE\tOFFSET")
	for _, m := range page.Messages {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\t%s/%d\t%d\n", cmp.Or(cli.OneLine(m.BusinessID.Or(strings.Join(m.Keys, " "))), "-"), m.Row, m.Reason,
			m.Times, cmp.Or(cli.OneLine(m.ID), "-"), cli.OneLine(m.Broker), m.QueueID, m.QueueOffset)
	}
	if page.Next != "" {
		fmt.Fprintln(w, "There are more. Export all of them with --file.")
	}
}

// printFates prints the totals, and up to limit of the keys that were not consumed exactly once.
func printFates(w io.Writer, locale catalog.Locale, out *api.KeyFates, limit int) {
	text := func(code string, pairs ...any) string {
		return reconcile.Section.Text(locale, "cli."+code, catalog.Values(pairs...))
	}
	fmt.Fprintln(w, text("keys", "n", len(out.Fates), "column", cli.OneLine(out.Column)))
	if out.Field != "" {
		fmt.Fprintln(w, text("field", "field", cli.OneLine(out.Field)))
	}
	if len(out.OtherFields) > 0 {
		fmt.Fprintln(w, text("other-fields", "fields", cli.OneLine(strings.Join(out.OtherFields, ", "))))
	}
	if i := slices.IndexFunc(out.Fates, func(f api.KeyFate) bool { return f.Reason == reconcile.NotIndexed }); i >= 0 {
		printUnindexed(w, locale, idmatch.Search{Value: out.Fates[i].Key, FromMicros: out.FromMicros, ToMicros: out.ToMicros}, out.Unindexed)
	}
	if out.Duplicates > 0 {
		fmt.Fprintln(w, text("duplicates", "n", out.Duplicates))
	}
	if len(out.IgnoredRows) > 0 {
		fmt.Fprintln(w, text("ignored", "rows", strings.Trim(fmt.Sprint(out.IgnoredRows), "[]")))
	}
	fmt.Fprint(w, text("period", "from", out.FromMicros, "to", out.ToMicros, "asOf", out.AsOfMicros), "\n\n")
	printTotals(w, out.Totals, int64(len(out.Fates)))
	printed := 0
	for _, f := range out.Fates {
		if f.Fate == string(reconcile.Once) {
			continue
		}
		if printed == limit {
			fmt.Fprintln(w, text("more-keys"))
			break
		}
		printed++
		if printed == 1 {
			fmt.Fprintln(w, "\nKEY\tFATE\tREASON\tTIMES\tID")
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s\n", cli.OneLine(f.Key), f.Fate, f.Reason, f.Times, cmp.Or(cli.OneLine(f.ID), "-"))
	}
}
