package server

import (
	"cmp"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	bodysearch "github.com/contrailmq/contrail/ui/bodies/search"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// A Parameter is a field of an operation's input struct, or of a struct embedded in it. It is a string or a TextValue,
// and has these tags:
//
//	path, query  its name
//	doc          its description, in which %s stands for the values of oneOf
//	oneOf        its valid values, separated by commas, or a key of namedChoices
//	required     set if oneOf does not allow it to be missing
//	max          a key of namedLengths
//	resource     for a path parameter, the kind of resource that it names in the audit log
//	late         set if it was added to a released operation; it is then listed last, so that generated clients keep their arguments
//
// If the input struct has a method Resolve() error, that is called after the fields are set.
type Parameter struct {
	Name, Description string
	InPath, Late      bool
	index             []int
	choices           []string
	required          bool
	maxBytes          int
	resource          string
}

// These hold the constants to which tags refer.
var (
	namedChoices = map[string][]string{"@kinds": audit.Kinds, "@outcomes": audit.Outcomes, "@vias": audit.Vias,
		"@metrics": compare.Metrics, "@sets": compare.Sets, "@states": trail.States, "@reasons": messages.LetterReasons}
	namedLengths = map[string]int{"@key": messages.MaxKeyBytes, "@trace": trail.MaxTraceIDBytes, "@tail": messages.MaxCursorBytes,
		"@condition": bodysearch.MaxConditionBytes, "@search": bodysearch.MaxCursorBytes, "@url": call.MaxQueryBytes}
)

func parametersOf(input reflect.Type) (all []Parameter) {
	for _, f := range reflect.VisibleFields(input) {
		if f.Tag == "" {
			continue
		}
		p := Parameter{Name: cmp.Or(f.Tag.Get("path"), f.Tag.Get("query")), InPath: f.Tag.Get("path") != "", index: f.Index,
			choices: namedChoices[f.Tag.Get("oneOf")], required: f.Tag.Get("required") != "",
			maxBytes: cmp.Or(namedLengths[f.Tag.Get("max")], call.MaxTextBytes), resource: f.Tag.Get("resource"),
			Late: f.Tag.Get("late") != ""}
		if list := f.Tag.Get("oneOf"); list != "" && p.choices == nil {
			p.choices = strings.Split(list, ",")
		}
		p.Description = strings.Replace(f.Tag.Get("doc"), "%s", strings.Join(p.choices, ", "), 1)
		all = append(all, p)
	}
	return all
}

// bind sets the fields of the struct that into points to from the request. It ignores unknown query parameters.
func bind(c echo.Context, all []Parameter, into any) error {
	query, malformed := url.ParseQuery(c.Request().URL.RawQuery)
	for _, p := range all {
		text, err := query.Get(p.Name), error(nil)
		switch {
		case p.InPath:
			text, err = p.inPath(c)
		case malformed != nil:
			err = problem.BadParam("query", c.Request().URL.RawQuery, "name=value pairs")
		case len(text) > p.maxBytes:
			err = problem.BadParam(p.Name, text, fmt.Sprintf("at most %d bytes, got %d", p.maxBytes, len(text)))
		case p.choices != nil && (text != "" || p.required) && !slices.Contains(p.choices, text):
			err = problem.BadParam(p.Name, text, problem.OneOf(p.choices...))
		}
		if err != nil {
			return err
		}
		field := reflect.ValueOf(into).Elem().FieldByIndex(p.index)
		if v, ok := field.Addr().Interface().(call.TextValue); !ok {
			field.SetString(text)
		} else if text != "" {
			if expected := v.Parse(text); expected != "" {
				return problem.BadParam(p.Name, text, expected)
			}
		}
	}
	if r, ok := into.(interface{ Resolve() error }); ok {
		return r.Resolve()
	}
	return nil
}

// inPath returns the unescaped value of a path parameter.
func (p *Parameter) inPath(c echo.Context) (string, error) {
	v := c.Param(p.Name)
	if c.Request().URL.RawPath != "" { // echo matched the escaped path and did not unescape it
		u, err := url.PathUnescape(v)
		if err != nil {
			return "", problem.BadParam(p.Name, v, "valid percent-encoding")
		}
		v = u
	}
	if v == "" || len(v) > p.maxBytes {
		return "", problem.BadParam(p.Name, v, fmt.Sprintf("1 to %d bytes", p.maxBytes))
	}
	return v, nil
}
