package server

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/definition"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// maxImportBytes limits a file of topics or consumer groups.
const maxImportBytes = 8 << 20

func checkKind(kind string) error {
	if registryKinds[kind] == "" {
		return badParam("kind", kind, oneOf(api.KindTopic, api.KindGroup))
	}
	return nil
}

// export serves all topics or all consumer groups as a spreadsheet that parse reads.
func (s *definitionService) export(c echo.Context) error {
	p := paramsOf(c)
	kind, format := p.text("kind"), p.text("format")
	p.fail(checkKind(kind))
	if format != "csv" && format != "xlsx" {
		p.fail(badParam("format", format, oneOf("csv", "xlsx")))
	}
	if p.err != nil {
		return p.err
	}
	all, err := s.definitions(true)
	if err != nil {
		return err
	}
	var file bytes.Buffer
	if kind == api.KindTopic {
		err = writeDefinitions(&file, format, "Topics", all.Topics)
	} else {
		err = writeDefinitions(&file, format, "Consumer groups", all.Groups)
	}
	if err != nil {
		return err
	}
	c.Response().Header().Set("Content-Disposition", `attachment; filename="`+kind+"s."+format+`"`)
	return writeBody(c, "application/octet-stream", file.Bytes())
}

func writeDefinitions[D definition.Definition](to *bytes.Buffer, format, title string, all []D) (err error) {
	names := definition.Names[D]()
	row, end := func(cells []string) error { return writeCSV(to, cells) }, func() error { return nil }
	if format == "csv" {
		to.WriteString(csvStart)
		err = row(definition.Names[D]())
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
		values, cells := definition.ValuesOf(&all[i]), make([]string, len(names))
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

// parse responds with the definitions in a file, whose format it recognizes by its contents.
func (s *definitionService) parse(c echo.Context) error {
	var r api.ParseDefinitions
	if err := s.gate.readLargeAction(c, maxBatchBytes, &r); err != nil {
		return err
	}
	if err := checkKind(r.Kind); err != nil {
		return err
	}
	file, err := base64.StdEncoding.DecodeString(r.File)
	if err != nil {
		return badParam("file", r.File, "Base64")
	}
	if len(file) > maxImportBytes {
		return unreadableFile(fmt.Errorf("it has %d bytes, and the limit is %d", len(file), maxImportBytes))
	}
	_, done, err := s.slots.acquireHeavy(c, requestTimeout) // a workbook takes much memory while it is read
	if err != nil {
		return err
	}
	defer done()
	out, err := s.parseFile(r.Kind, file)
	if err != nil {
		return err
	}
	if n := len(out.Topics) + len(out.Groups); n > MaxBatchEntries {
		return unreadableFile(fmt.Errorf("it has %d entries, and the limit is %d", n, MaxBatchEntries))
	}
	return writeJSON(c, out)
}

func (s *definitionService) parseFile(kind string, file []byte) (out api.ParsedDefinitions, err error) {
	switch text, _ := definition.DecodeText(file); { // ReadTable reports a file that is not text
	case strings.HasPrefix(strings.TrimSpace(text), "{"):
		out, err = s.operator.ParseMetadata([]byte(text))
		if err != nil && responseCode(err) != responseInvalid {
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
	return &problem{Status: http.StatusBadRequest, Title: "cannot import the file", Detail: err.Error(),
		Next: "correct the file; an export shows the expected form"}
}
