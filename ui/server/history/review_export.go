package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// maxReviewExport is the maximum number of messages in one export. It fits into one spreadsheet.
const maxReviewExport = 1_000_000

var reviewColumns = []string{"effect", "group", "topic", "keys", "tag", "id", "at", "times", "waitedMillis", "pending"}

// A reviewFile writes a review in one format.
type reviewFile interface {
	begin(*review.Review) error
	message(*review.Message) error
	// end finishes the file. notes lists the reasons why it may be incomplete.
	end(notes []string) error
}

var errExportFull = fmt.Errorf("the export reached its limit of %d messages", maxReviewExport)

type reviewExport struct {
	reviewRange
	tableFormat
}

// ExportReview streams every affected message of a past range.
func ExportReview(c *call.Call, in *reviewExport, file *call.Download) error {
	ctx, r, err := runReview(c, &reviewRequest{reviewRange: in.reviewRange, Exhaustive: true}, 0, call.StreamTimeout)
	if err != nil {
		return err
	}
	file.Start("review." + in.Format)
	var out reviewFile = reviewCSV{file}
	switch in.Format {
	case "jsonl":
		out = reviewLines{json.NewEncoder(file)}
	case "xlsx":
		out = reviewSheets{xlsx.New(file)}
	}
	for i := range r.Findings {
		r.Findings[i] = masked.Redacted(ctx, r.Findings[i])
	}
	if err := out.begin(r); err != nil {
		return err
	}
	written := 0
	err = r.Affected(ctx, func(m *review.Message) error {
		if written == maxReviewExport {
			return errExportFull
		}
		written++
		return out.message(new(masked.Redacted(ctx, *m)))
	})
	var notes []string
	for _, n := range r.Notes {
		notes = append(notes, n.Text)
	}
	if errors.Is(err, errExportFull) {
		notes = append(notes, err.Error())
	} else if err != nil {
		return err
	}
	if len(notes) > 0 {
		file.Truncated(firstOf(notes))
	}
	return out.end(notes)
}

// firstOf returns the first note, followed by the total number of notes if there are several. The result goes into an
// HTTP trailer, which must be short.
func firstOf(notes []string) string {
	if len(notes) == 1 {
		return notes[0]
	}
	return fmt.Sprintf("%s The file ends with all %d notes.", notes[0], len(notes))
}

type reviewCSV struct{ w io.Writer }

func (f reviewCSV) begin(*review.Review) error {
	_, err := io.WriteString(f.w, call.CsvStart+strings.Join(reviewColumns, ",")+"\r\n")
	return err
}

func (f reviewCSV) message(m *review.Message) error {
	waited, pending := "", ""
	if m.Effect == review.Late {
		waited, pending = call.FormatInt(m.WaitedMicros/1000), fmt.Sprint(m.Pending)
	}
	return call.WriteCSV(f.w, []string{m.Effect, m.Group, m.Topic, strings.Join(m.Keys, " "), m.Tag, m.ID,
		call.Iso(m.AtMicros / 1000), call.FormatInt(m.Times), waited, pending})
}

func (f reviewCSV) end(notes []string) error {
	for _, note := range notes {
		cells := make([]string, len(reviewColumns))
		cells[0] = "note: " + note
		if err := call.WriteCSV(f.w, cells); err != nil {
			return err
		}
	}
	return nil
}

type reviewLines struct{ *json.Encoder }

func (f reviewLines) begin(*review.Review) error      { return nil }
func (f reviewLines) message(m *review.Message) error { return f.Encode(m) }

func (f reviewLines) end(notes []string) error {
	if len(notes) == 0 {
		return nil
	}
	return f.Encode(map[string][]string{"notes": notes})
}

type reviewSheets struct{ *xlsx.Writer }

func (f reviewSheets) begin(r *review.Review) error {
	err := f.Sheet("Problems", "severity", "code", "from", "to", "groups", "topics", "problem", "evidence", "next step")
	for i := 0; err == nil && i < len(r.Findings); i++ {
		p := &r.Findings[i]
		var evidence []string
		for _, e := range p.Evidence {
			evidence = append(evidence, e.Text)
		}
		err = f.Row(string(p.Severity), p.Code, call.TimeOf(p.SinceMicros/1000), call.TimeOf(p.UntilMicros/1000),
			strings.Join(p.Groups, " "), strings.Join(p.Topics, " "), p.Title, strings.Join(evidence, " "), p.Next.Text)
	}
	if err != nil {
		return err
	}
	return f.Sheet("Messages", reviewColumns...)
}

func (f reviewSheets) message(m *review.Message) error {
	cells := []any{m.Effect, m.Group, m.Topic, strings.Join(m.Keys, " "), m.Tag, m.ID, time.UnixMicro(m.AtMicros),
		m.Times}
	if m.Effect == review.Late {
		cells = append(cells, m.WaitedMicros/1000, m.Pending)
	}
	return f.Row(cells...)
}

func (f reviewSheets) end(notes []string) (err error) {
	if len(notes) > 0 {
		err = f.Sheet("Notes", "why this review may be incomplete")
	}
	for i := 0; err == nil && i < len(notes); i++ {
		err = f.Row(notes[i])
	}
	return errors.Join(err, f.Close())
}
