package security

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// auditFlags holds the flags of the audit command.
type auditFlags struct {
	cli.ConsoleClient
	filters      map[string]*string // by the name of the flag, which is also that of the API's parameter
	file, format string
	limit        int
	details      bool
}

// AuditCommand returns the "contrail audit" command.
func AuditCommand() *cobra.Command {
	f := auditFlags{filters: map[string]*string{}}
	c := &cobra.Command{
		Use: "audit", Short: "Search or export the audit log of changes, sign-ins, denials, reads and exports", Args: cli.ArgsFromUse,
		Long: "Search or export the audit log, newest first. With access control, this needs a super user.\n\n" +
			"If records may be missing, an export ends with a row that starts with \"incomplete\". The command then keeps the " +
			"file, but exits with an error.\n\n" +
			"The manual (docs/audit.md) explains which actions are recorded.",
		Example: "  contrail audit --resource orders --details\n" +
			"  contrail audit --kind denial --from 24h\n" +
			"  contrail audit --from 2027-01-01 --to 2027-02-01 --file january.csv",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd) },
	}
	f.Flags(c)
	for name, usage := range map[string]string{
		"from":     `start, such as 2h or "2026-11-24 15:04" (default the oldest record)`,
		"to":       "end (default now)",
		"user":     "only this user",
		"kind":     "only this kind: " + strings.Join(audit.Kinds, ", "),
		"action":   "only this action, such as topic.delete, or the part before its dot",
		"resource": "only this resource, such as Topic:orders or orders",
		"outcome":  "only this outcome: " + strings.Join(audit.Outcomes, ", "),
		"address":  "only clients with this IP address",
		"via":      "only this interface: " + strings.Join(audit.Vias, ", "),
		"text":     "only records that contain this text, ignoring case",
		"before":   "continue a search, as suggested at the end of its output",
	} {
		f.filters[name] = c.Flags().String(name, "", usage)
	}
	c.Flags().IntVar(&f.limit, "limit", 50, "maximum number of records to list, up to 1000")
	c.Flags().BoolVar(&f.details, "details", false, "show each record's details and its values before and after")
	c.Flags().StringVar(&f.file, "file", "", "write all matching records to this file; - means standard output")
	c.Flags().StringVar(&f.format, "format", "", "csv or jsonl (default the file's extension, or csv)")
	return connect.Ignores(c, "lang", "unmask")
}

func (f *auditFlags) run(cmd *cobra.Command) error {
	q := url.Values{}
	for name, value := range f.filters {
		switch {
		case *value == "":
		case name == "from" || name == "to":
			at, err := parse.Time(*value, time.Now()) // in the user's time zone, which the server does not know
			if err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
			q.Set(name, strconv.FormatInt(at.UnixMicro(), 10))
		default:
			q.Set(name, *value)
		}
	}
	if f.file != "" || f.format != "" {
		if cmd.Flags().Changed("limit") || q.Has("before") {
			return errors.New("an export has all matching records; use --from and --to instead of --limit and --before")
		}
		q.Set("format", cli.ExportFormat(cmd, f.format, f.file))
		return f.Export(cmd, "/api/v1/audit/export", q, f.file)
	}
	if f.limit < 1 || f.limit > 1000 {
		return fmt.Errorf("invalid --limit %d: must be 1 to 1000; use --file to export more", f.limit)
	}
	q.Set("limit", strconv.Itoa(f.limit))
	var result audit.Result
	return f.Call(cmd, "/api/v1/audit", q, &result, func(w io.Writer) {
		printAudit(w, &result, f.details)
		for _, g := range result.Gaps {
			terminal.WriteRow(w, "warning: "+g.String())
		}
		if result.Next != "" {
			terminal.WriteRow(w, "there are older records; to list them, add --before "+result.Next)
		}
	})
}

func printAudit(w io.Writer, result *audit.Result, details bool) {
	if len(result.Records) == 0 {
		terminal.WriteRow(w, "no records match")
		return
	}
	if !details {
		terminal.WriteRow(w, "TIME", "USER", "ADDRESS", "VIA", "ACTION", "RESOURCE", "OUTCOME")
	}
	for i := range result.Records {
		r := &result.Records[i]
		outcome := r.Outcome
		if r.Count > 1 {
			outcome += fmt.Sprintf(" (%d times until %s)", r.Count, time.UnixMilli(r.LastAt).Format(time.TimeOnly))
		}
		if r.Reason != "" {
			outcome += ": " + r.Reason
		}
		terminal.WriteRow(w, cli.FormatSeconds(r.At*1000), cmp.Or(r.User, "-"), cmp.Or(r.Address, "-"), r.Via, r.Action,
			cmp.Or(r.Resource, "-"), outcome)
		if !details {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(r.Details)) {
			terminal.WriteRow(w, fmt.Sprintf("    %s = %s", name, r.Details[name]))
		}
		for _, change := range r.Changes {
			terminal.WriteRow(w, "    "+change.String())
		}
		if r.OmittedChanges > 0 {
			terminal.WriteRow(w, "    and "+format.Plural(r.OmittedChanges, "further change"))
		}
	}
}
