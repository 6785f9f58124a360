package engine

import (
	"context"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
)

// maxExternalBytes limits the external tables in a request. They are buffered in memory, because
// the query comes last.
const maxExternalBytes = 64 << 20

// external is a temporary table that is sent in a request's multipart body.
type external struct {
	name, format, structure string
	rows                    []byte
}

func multipartBoundary(r *http.Request) (string, bool) {
	kind, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	return params["boundary"], err == nil && kind == "multipart/form-data" && params["boundary"] != ""
}

// ofExternal reports whether a parameter describes an external table: NAME_structure or NAME_format.
func ofExternal(name string, values url.Values) bool {
	table, ok := strings.CutSuffix(name, "_structure")
	if !ok {
		table, ok = strings.CutSuffix(name, "_format")
	}
	return ok && values.Has(table+"_structure")
}

// takeParts reads a multipart body, in which files are external tables and the "query" field is the
// statement.
func (q *request) takeParts(values url.Values, parts *multipart.Reader) error {
	text, room := values.Get("query"), int64(maxExternalBytes)
	for {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			q.statement = inspect(text)
			return q.check()
		}
		if err != nil {
			return exceptionf(codeNetwork, "multipart body: %v", err)
		}
		data, err := io.ReadAll(io.LimitReader(part, room+1))
		if err != nil {
			return exceptionf(codeNetwork, "multipart body: %v", err)
		}
		room -= int64(len(data))
		if room < 0 {
			return exceptionf(codeBadArguments, "external tables and query are larger than %d bytes", maxExternalBytes)
		}
		switch name := part.FormName(); {
		case name == "query" && part.FileName() == "":
			text += string(data)
		case values.Has(name + "_structure"):
			q.external = append(q.external,
				external{name, values.Get(name + "_format"), values.Get(name + "_structure"), data})
		default:
			return exceptionf(codeBadArguments, "external table %q has no %s_structure", name, name)
		}
	}
}

// createExternal creates a request's external tables. They are temporary tables, so the session
// cannot be reused.
func (f *front) createExternal(ctx context.Context, s *session, tables []external) error {
	for _, t := range tables {
		s.spent = true
		if err := s.exec("CREATE TEMPORARY TABLE " + identifier(t.name) + " (" + t.structure + ")"); err != nil {
			return err
		}
		insert := &request{statement: inspect("INSERT INTO " + identifier(t.name)), output: t.format,
			data: strings.NewReader(string(t.rows))}
		if insert.output == "" {
			insert.output = "TabSeparated"
		}
		if _, err := f.insert(ctx, s, insert, f.running.Add(1), noDeadline); err != nil {
			return err
		}
	}
	return nil
}
