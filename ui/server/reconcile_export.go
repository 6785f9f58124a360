package server

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// maxReconcileExport is the maximum number of messages in one export. It fits into one spreadsheet.
const maxReconcileExport = 1_000_000

var (
	reconciledColumns = []string{"keys", "row", "reason", "times", "replayed", "gap", "id", "tag", "storedAt", "broker",
		"queueId", "queueOffset"}
	fateColumns = []string{"key", "fate", "reason", "messages", "times", "replayed", "gap", "id", "storedAt"}
)

// export streams the messages of a reconciliation.
func (s *reconcileService) export(c echo.Context) error {
	p := paramsOf(c)
	selection, file := selectionOf(p), newTableFile(c, p, reconciledColumns)
	selection.Limit = maxReconcileExport
	return s.withKeys(c, p, streamTimeout, func(ctx context.Context, r *reconcile.Reconciliation) error {
		if err := file.begin("reconciliation"); err != nil {
			return err
		}
		topic := p.text("topic")
		more, err := r.List(ctx, selection, func(found *reconcile.Message) error {
			m := redacted(ctx, reconciledMessage(topic, found))
			if m.Keys == nil {
				m.Keys = []string{}
			}
			return file.row(m, strings.Join(m.Keys, " "), m.Row, m.Reason, m.Times, m.Replayed, m.Gap, m.ID, m.Tag,
				timeOf(m.StoredMicros/1000), m.Broker, m.QueueID, m.QueueOffset)
		})
		switch {
		case err != nil:
			return file.end("the export stopped early: " + clip(trail.ErrorText(err)))
		case more:
			return file.end(fmt.Sprintf("the export reached its limit of %d messages; choose a shorter period",
				maxReconcileExport))
		}
		return file.end("")
	})
}

// exportKeys responds with the fate of each key as a file.
func (s *reconcileService) exportKeys(c echo.Context) error {
	p := paramsOf(c)
	file := newTableFile(c, p, fateColumns)
	return s.withFates(c, p, streamTimeout, func(ctx context.Context, out *api.KeyFates) error {
		err := file.begin("keys")
		for i := 0; err == nil && i < len(out.Fates); i++ {
			f := redacted(ctx, out.Fates[i])
			err = file.row(f, f.Key, f.Fate, f.Reason, f.Messages, f.Times, f.Replayed, f.Gap, f.ID,
				timeOf(f.StoredMicros/1000))
		}
		return errors.Join(err, file.end(""))
	})
}

// A tableFile is a download with one row for each record, in the format that the request names.
type tableFile struct {
	c       echo.Context
	format  string
	columns []string
	out     *bufio.Writer
	sheets  *xlsx.Writer
}

func newTableFile(c echo.Context, p *params, columns []string) *tableFile {
	f := &tableFile{c: c, format: p.text("format"), columns: columns, out: bufio.NewWriter(c.Response())}
	if !slices.Contains([]string{"csv", "jsonl", "xlsx"}, f.format) {
		p.fail(badParam("format", f.format, "one of csv, jsonl, xlsx"))
	}
	return f
}

func (f *tableFile) begin(name string) (err error) {
	startDownload(f.c, name+"."+f.format)
	switch f.format {
	case "csv":
		_, err = io.WriteString(f.out, csvStart+strings.Join(f.columns, ",")+"\r\n")
	case "xlsx":
		f.sheets = xlsx.New(f.out)
		err = f.sheets.Sheet(name, f.columns...)
	}
	return err
}

// row writes a record as JSON, or else its cells.
func (f *tableFile) row(record any, cells ...any) error {
	switch f.format {
	case "jsonl":
		return json.NewEncoder(f.out).Encode(record)
	case "xlsx":
		return f.sheets.Row(cells...)
	}
	texts := make([]string, len(f.columns))
	for i, cell := range cells {
		if at, ok := cell.(time.Time); ok {
			texts[i] = iso(at.UnixMilli())
		} else {
			texts[i] = fmt.Sprint(cell)
		}
	}
	return writeCSV(f.out, texts)
}

// end finishes the file. If note is not empty, it explains why the file is incomplete.
func (f *tableFile) end(note string) (err error) {
	if note != "" {
		f.c.Response().Header().Set(api.TruncatedTrailer, url.QueryEscape(note))
		err = f.row(map[string][]string{"notes": {note}}, "note: "+note)
	}
	if f.sheets != nil {
		err = errors.Join(err, f.sheets.Close())
	}
	return errors.Join(err, f.out.Flush())
}
