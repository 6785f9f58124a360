package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// auditExportPage is the number of records that an export requests at a time.
const auditExportPage = 5000

// An auditFilter selects records.
type auditFilter struct {
	From call.Instant `query:"from" doc:"Start of the range. Default: the oldest record."`
	call.RangeEnd
	Kind     string `query:"kind" oneOf:"@kinds" doc:"Filter by kind: %s."`
	Action   string `query:"action" doc:"Filter by action, such as topic.delete, or by the part before its dot."`
	Resource string `query:"resource" doc:"Filter by resource, such as Topic:orders or orders."`
	Outcome  string `query:"outcome" oneOf:"@outcomes" doc:"Filter by outcome: %s."`
	User     string `query:"user" doc:"Filter by user."`
	Address  string `query:"address" doc:"Filter by the client's IP address."`
	Via      string `query:"via" oneOf:"@vias" doc:"Filter by interface: %s."`
	Text     string `query:"text" doc:"Filter by any text in the record, ignoring case."`
}

func (f *auditFilter) Resolve() error {
	if from, to := f.From.Or(0), f.To.Or(0); f.To.Given && (from > to || to < 1000) {
		return call.ReversedRange(from, to)
	}
	return nil
}

func (f *auditFilter) query(limit int) audit.Query {
	trim := strings.TrimSpace
	return audit.Query{From: f.From.Or(0) / 1000, To: f.To.Or(0) / 1000, Kind: f.Kind, Outcome: f.Outcome, Via: f.Via,
		User: trim(f.User), Address: trim(f.Address), Action: trim(f.Action), Resource: trim(f.Resource), Text: trim(f.Text),
		Limit: limit}
}

func auditPage(c *call.Call, ctx context.Context, q audit.Query) (audit.Result, error) {
	if c.Audit == nil {
		return audit.Result{}, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the audit log is unavailable",
			Detail: sources.NotConnected, Next: "use the console of a broker node"}
	}
	result, err := c.Audit.Search(ctx, q)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		err = &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot read the audit log", Detail: problem.Clip(err.Error()),
			Next: "check the cluster's status, or use a node with a replica of the first broker group", Cause: err}
	}
	return result, err
}

type auditSearch struct {
	auditFilter
	call.Paged
}

func SearchAudit(c *call.Call, in *auditSearch) (*audit.Result, error) {
	q, ok := in.query(in.MaxResults()), true
	if q.Before, ok = audit.ParseCursor(in.Before); in.Before != "" && !ok {
		return nil, problem.BadParam("before", in.Before, "the value of next in an earlier response")
	}
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	result, err := auditPage(c, ctx, q)
	if err != nil {
		return nil, err
	}
	return &result, nil
}

type auditExport struct {
	auditFilter
	Format string `query:"format" oneOf:"csv,jsonl" required:"true" doc:"csv or jsonl. Required."`
}

// ExportAudit streams all matching records, newest first. If any may be missing, the last row and a trailer report the reason.
func ExportAudit(c *call.Call, in *auditExport, file *call.Download) error {
	var out auditFile = auditCSV{file}
	if in.Format == "jsonl" {
		out = auditLines{json.NewEncoder(file)}
	}
	ctx, err := c.AcquireHeavy(call.StreamTimeout)
	if err != nil {
		return err
	}
	q := in.query(auditExportPage)
	result, err := auditPage(c, ctx, q)
	if err != nil {
		return err
	}
	file.Start("audit." + in.Format)
	if err := out.begin(); err != nil {
		return err
	}
	var notes []string
	for written := 0; ; {
		for i := range result.Records {
			if err := out.record(&result.Records[i]); err != nil {
				return err
			}
		}
		written += len(result.Records)
		for _, g := range result.Gaps {
			if g.Code != audit.GapUnsearched && !slices.Contains(notes, g.String()) {
				notes = append(notes, g.String())
			}
		}
		if result.Next == "" {
			break
		}
		q.Before, _ = audit.ParseCursor(result.Next)
		if result, err = auditPage(c, ctx, q); err != nil {
			notes = append(notes, fmt.Sprintf("truncated after %d records: %s", written, problem.Clip(err.Error())))
			break
		}
	}
	if note := strings.Join(notes, "; "); note != "" {
		file.Truncated(note)
		return out.incomplete(note)
	}
	return nil
}

// An auditFile writes records in one format.
type auditFile interface {
	begin() error
	record(*audit.Record) error
	incomplete(reason string) error
}

type auditLines struct{ out *json.Encoder }

func (auditLines) begin() error                   { return nil }
func (f auditLines) record(r *audit.Record) error { return f.out.Encode(r) }
func (f auditLines) incomplete(reason string) error {
	return f.out.Encode(map[string]string{"incomplete": reason})
}

type auditCSV struct{ out io.Writer }

var auditColumns = []string{"time", "kind", "action", "resource", "outcome", "reason", "user", "address", "via", "client",
	"node", "count", "lastTime", "details", "changes", "requestId", "id"}

func (f auditCSV) begin() error {
	if _, err := io.WriteString(f.out, call.CsvStart); err != nil {
		return err
	}
	return call.WriteCSV(f.out, slices.Clone(auditColumns))
}

func (f auditCSV) record(r *audit.Record) error {
	var details, changes []string
	for _, name := range slices.Sorted(maps.Keys(r.Details)) {
		details = append(details, fmt.Sprintf("%s: %q", name, r.Details[name]))
	}
	for _, c := range r.Changes {
		changes = append(changes, c.String())
	}
	if r.OmittedChanges > 0 {
		changes = append(changes, fmt.Sprintf("and %d more", r.OmittedChanges))
	}
	return call.WriteCSV(f.out, []string{call.Iso(r.At), r.Kind, r.Action, r.Resource, r.Outcome, r.Reason, r.User, r.Address, r.Via,
		r.Client, r.Node, call.FormatInt(r.Count), call.Iso(r.LastAt), strings.Join(details, "\n"), strings.Join(changes, "\n"),
		r.RequestID, strconv.FormatUint(r.ID, 10)})
}

func (f auditCSV) incomplete(reason string) error {
	row := make([]string, len(auditColumns))
	row[0] = "incomplete: " + reason
	return call.WriteCSV(f.out, row)
}
