package history

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// maxReconcileExport is the maximum number of messages in one export. It fits into one spreadsheet.
const maxReconcileExport = 1_000_000

var (
	reconciledColumns = []string{"keys", "row", "reason", "times", "replayed", "gap", "id", "tag", "storedAt", "broker",
		"queueId", "queueOffset", "businessId"}
	fateColumns = []string{"key", "fate", "reason", "messages", "times", "replayed", "gap", "id", "storedAt"}
)

// A rowExport selects the messages of an export.
type rowExport struct {
	rowQuery
	tableFormat
}

// ExportReconciliation streams the messages of a reconciliation.
func ExportReconciliation(c *call.Call, in *rowExport, file *call.Download) error {
	selection, err := in.selection(maxReconcileExport)
	if err := cmp.Or(c.MayReadNamed(in.Topic), err); err != nil {
		return err
	}
	ctx, r, err := openReconciliation(c, &in.pairRange, call.LabeledExportTimeout)
	if err != nil {
		return err
	}
	table, err := in.startTable(file, "reconciliation", reconciledColumns)
	if err != nil {
		return err
	}
	labels := c.NewLabeler(call.ExportLabelTime)
	more, err := r.List(ctx, selection, func(found *reconcile.Message) error {
		m := masked.Redacted(ctx, reconciledMessage(ctx, labels, in.Topic, found))
		if m.Keys == nil {
			m.Keys = []string{}
		}
		return table.row(m, strings.Join(m.Keys, " "), m.Row, m.Reason, m.Times, m.Replayed, m.Gap, m.ID, m.Tag,
			call.TimeOf(m.StoredMicros/1000), m.Broker, m.QueueID, m.QueueOffset, m.BusinessID.Or(""))
	})
	switch {
	case err != nil:
		return table.end("the export stopped early: " + problem.Clip(trail.ErrorText(cmp.Or(context.Cause(ctx), err))))
	case more:
		return table.end(fmt.Sprintf("the export reached its limit of %d messages; choose a shorter period", maxReconcileExport))
	}
	return table.end("")
}

// A fatesExport selects the reconciliation in which to look up keys.
type fatesExport struct {
	pairRange
	tableFormat
}

// ExportKeyFates responds with the fate of each key as a file.
func ExportKeyFates(c *call.Call, in *fatesExport, b *api.KeyList, file *call.Download) error {
	out, err := keyFates(c, &in.pairRange, b, call.StreamTimeout)
	if err != nil {
		return err
	}
	table, err := in.startTable(file, "keys", fateColumns)
	for i := 0; err == nil && i < len(out.Fates); i++ {
		f := masked.Redacted(c.Ctx, out.Fates[i])
		err = table.row(f, f.Key, f.Fate, f.Reason, f.Messages, f.Times, f.Replayed, f.Gap, f.ID, call.TimeOf(f.StoredMicros/1000))
	}
	return errors.Join(err, table.end(""))
}

// A tableFile is a download with one row for each record, in the format that the request names.
type tableFile struct {
	format  string
	columns []string
	out     *call.Download
	sheets  *xlsx.Writer
}

type tableFormat struct {
	Format string `query:"format" oneOf:"csv,jsonl,xlsx" required:"true" doc:"csv, jsonl or xlsx. Required."`
}

func (in *tableFormat) startTable(file *call.Download, name string, columns []string) (f *tableFile, err error) {
	f = &tableFile{format: in.Format, columns: columns, out: file}
	file.Start(name + "." + f.format)
	switch f.format {
	case "csv":
		_, err = io.WriteString(f.out, call.CsvStart+strings.Join(f.columns, ",")+"\r\n")
	case "xlsx":
		f.sheets = xlsx.New(f.out)
		err = f.sheets.Sheet(name, f.columns...)
	}
	return f, err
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
			texts[i] = call.Iso(at.UnixMilli())
		} else {
			texts[i] = fmt.Sprint(cell)
		}
	}
	return call.WriteCSV(f.out, texts)
}

// end finishes the file. If note is not empty, it explains why the file is incomplete.
func (f *tableFile) end(note string) (err error) {
	if note != "" {
		f.out.Truncated(note)
		err = f.row(map[string][]string{"notes": {note}}, "note: "+note)
	}
	if f.sheets != nil {
		err = errors.Join(err, f.sheets.Close())
	}
	return err
}
