package admin

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/definition"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/xlsx"
)

func checkKind(kind string) error {
	if sources.RegistryKinds[kind] == "" {
		return problem.BadParam("kind", kind, problem.OneOf(api.KindTopic, api.KindGroup))
	}
	return nil
}

type definitionsExport struct {
	Kind   string `query:"kind" oneOf:"topic,group" required:"true" doc:"topic or group. Required."`
	Format string `query:"format" oneOf:"csv,xlsx" required:"true" doc:"csv or xlsx. Required."`
}

// ExportDefinitions serves all topics or all consumer groups as a spreadsheet that ParseDefinitions reads.
func ExportDefinitions(c *call.Call, in *definitionsExport, file *call.Download) error {
	all, err := allDefinitions(c, true)
	if err != nil {
		return err
	}
	file.Start(in.Kind + "s." + in.Format)
	if in.Kind == api.KindTopic {
		return writeDefinitions(file.Writer, in.Format, "Topics", all.Topics)
	}
	return writeDefinitions(file.Writer, in.Format, "Consumer groups", all.Groups)
}

func writeDefinitions[D manage.Definition](to *bufio.Writer, format, title string, all []D) (err error) {
	names := manage.Names[D]()
	row, end := func(cells []string) error { return call.WriteCSV(to, cells) }, func() error { return nil }
	if format == "csv" {
		_, _ = to.WriteString(call.CsvStart) // the next write reports the error
		err = row(manage.Names[D]())
	} else {
		w := xlsx.New(to)
		err, end = w.Sheet(title, names...), w.Close
		row = func(cells []string) error {
			values := make([]any, len(cells))
			for i, cell := range cells {
				values[i] = cell
			}
			return w.Row(values...)
		}
	}
	for i := 0; i < len(all) && err == nil; i++ {
		values, cells := manage.ValuesOf(&all[i]), make([]string, len(names))
		for j, name := range names {
			cells[j] = values[name]
		}
		err = row(cells)
	}
	if err != nil {
		return err
	}
	return end()
}

// ParseDefinitions responds with the definitions in a file, whose format it recognizes by its contents.
func ParseDefinitions(c *call.Call, _ *call.None, r *api.ParseDefinitions) (*api.ParsedDefinitions, error) {
	if err := checkKind(r.Kind); err != nil {
		return nil, err
	}
	file, err := base64.StdEncoding.DecodeString(r.File)
	if err != nil {
		return nil, problem.BadParam("file", r.File, "Base64")
	}
	if len(file) > call.MaxImportBytes {
		return nil, unreadableFile(fmt.Errorf("it has %d bytes, and the limit is %d", len(file), call.MaxImportBytes))
	}
	if _, err := c.AcquireHeavy(api.RequestTimeout); err != nil { // a workbook takes much memory while it is read
		return nil, err
	}
	out, err := parseFile(c, r.Kind, definition.File{Data: file, Sheet: r.Sheet, Encoding: r.Encoding})
	if err != nil {
		return nil, err
	}
	if n := len(out.Topics) + len(out.Groups); n > call.MaxBatchEntries {
		return nil, unreadableFile(fmt.Errorf("it has %d entries, and the limit is %d", n, call.MaxBatchEntries))
	}
	return &out, nil
}

func parseFile(c *call.Call, kind string, file definition.File) (out api.ParsedDefinitions, err error) {
	switch text, _ := file.Text(); { // ReadTable reports a file that is not text
	case strings.HasPrefix(strings.TrimSpace(text), "{"):
		out, err = c.Operator.ParseMetadata([]byte(text))
		if err != nil && call.ResponseCode(err) != problem.ResponseInvalid {
			return out, settingsUnavailable(err)
		}
	case kind == api.KindTopic:
		var t definition.Table[api.TopicDefinition]
		t, err = definition.ReadTable[api.TopicDefinition](file)
		out.Topics, out.Rows, out.Ignored = t.Definitions, t.Rows, t.Ignored
	default:
		var t definition.Table[api.GroupDefinition]
		t, err = definition.ReadTable[api.GroupDefinition](file)
		out.Groups, out.Rows, out.Ignored = t.Definitions, t.Rows, t.Ignored
	}
	if err != nil {
		return out, unreadableFile(err)
	}
	return out, nil
}

func unreadableFile(err error) error {
	return problem.UnreadableFile("cannot import the file", "correct the file; an export shows the expected form", err)
}
