package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
)

// auditExportPage is the number of records that an export requests at a time.
const auditExportPage = 5000

// auditService searches and exports the audit log.
type auditService struct {
	log   Audit // may be nil
	slots *querySlots
}

// query checks that the user may read the audit log, and parses the filters.
func (s *auditService) query(c echo.Context, p *params) (audit.Query, error) {
	if user := userOf(c.Request()); user != nil && !user.Super {
		return audit.Query{}, &problem{Status: http.StatusForbidden, Title: "only super users can read the audit log",
			Detail: "user " + user.Name, Next: "ask a super user"}
	}
	if s.log == nil {
		return audit.Query{}, &problem{Status: http.StatusServiceUnavailable, Title: "the audit log is unavailable",
			Detail: "this console is not connected to a broker", Next: "use the console of a broker node"}
	}
	choice := func(name string, values []string) string {
		v := p.text(name)
		if v != "" && !slices.Contains(values, v) {
			p.fail(badParam(name, v, oneOf(values...)))
		}
		return v
	}
	field := func(name string) string { return strings.TrimSpace(p.text(name)) }
	from, to := p.time("from", 0), p.time("to", 0)
	if p.text("to") != "" && (from > to || to < 1000) {
		p.fail(reversedRange(from, to))
	}
	q := audit.Query{From: from / 1000, To: to / 1000, Kind: choice("kind", audit.Kinds),
		Outcome: choice("outcome", audit.Outcomes), Via: choice("via", audit.Vias), User: field("user"),
		Address: field("address"), Action: field("action"), Resource: field("resource"), Text: field("text")}
	return q, p.err
}

func (s *auditService) page(ctx context.Context, q audit.Query) (audit.Result, error) {
	result, err := s.log.Search(ctx, q)
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		err = &problem{Status: http.StatusServiceUnavailable, Title: "cannot read the audit log", Detail: clip(err.Error()),
			Next: "check the cluster's status, or use a node with a replica of the first broker group", Cause: err}
	}
	return result, err
}

func (s *auditService) search(c echo.Context) error {
	p := paramsOf(c)
	limit, before := p.limit(), p.text("before")
	cursor, ok := audit.ParseCursor(before)
	if before != "" && !ok {
		p.fail(badParam("before", before, "the value of next in an earlier response"))
	}
	q, err := s.query(c, p)
	if err != nil {
		return err
	}
	ctx, done, err := s.slots.acquireHeavy(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	q.Limit, q.Before = limit, cursor
	result, err := s.page(ctx, q)
	if err != nil {
		return err
	}
	return writeJSON(c, result)
}

// export streams all matching records, newest first. If any may be missing, the last row and a trailer report the reason.
func (s *auditService) export(c echo.Context) error {
	p, out := paramsOf(c), bufio.NewWriter(c.Response())
	var file auditFile
	format := p.text("format")
	switch format {
	case "csv":
		file = auditCSV{out}
	case "jsonl":
		file = auditLines{json.NewEncoder(out)}
	default:
		p.fail(badParam("format", format, oneOf("csv", "jsonl")))
	}
	q, err := s.query(c, p)
	if err != nil {
		return err
	}
	ctx, done, err := s.slots.acquireHeavy(c, streamTimeout)
	if err != nil {
		return err
	}
	defer done()
	q.Limit = auditExportPage
	result, err := s.page(ctx, q)
	if err != nil {
		return err
	}
	startDownload(c, "audit."+format)
	if err := file.begin(); err != nil {
		return err
	}
	var notes []string
	for written := 0; ; {
		_ = http.NewResponseController(c.Response()).SetWriteDeadline(time.Now().Add(writeTimeout))
		for i := range result.Records {
			if err := file.record(&result.Records[i]); err != nil {
				return err
			}
		}
		written += len(result.Records)
		for _, g := range result.Gaps {
			if !slices.Contains(notes, g.String()) {
				notes = append(notes, g.String())
			}
		}
		if result.Next == "" {
			break
		}
		q.Before, _ = audit.ParseCursor(result.Next)
		if result, err = s.page(ctx, q); err != nil {
			notes = append(notes, fmt.Sprintf("truncated after %d records: %s", written, clip(err.Error())))
			break
		}
	}
	if note := strings.Join(notes, "; "); note != "" {
		c.Response().Header().Set(api.TruncatedTrailer, url.QueryEscape(note))
		err = file.incomplete(note)
	}
	return errors.Join(err, out.Flush())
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
	if _, err := io.WriteString(f.out, csvStart); err != nil {
		return err
	}
	return writeCSV(f.out, slices.Clone(auditColumns))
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
	return writeCSV(f.out, []string{iso(r.At), r.Kind, r.Action, r.Resource, r.Outcome, r.Reason, r.User, r.Address, r.Via,
		r.Client, r.Node, formatInt(r.Count), iso(r.LastAt), strings.Join(details, "\n"), strings.Join(changes, "\n"),
		r.RequestID, strconv.FormatUint(r.ID, 10)})
}

func (f auditCSV) incomplete(reason string) error {
	row := make([]string, len(auditColumns))
	row[0] = "incomplete: " + reason
	return writeCSV(f.out, row)
}
