package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// testdata/released lists what the first release, 6546c8c, had: a program, script or dashboard that was written against
// it works with every later version. Only a new release adds lines.
//
//	go test ./cmd/contrail -run TestTheReleasedAPI -openapi …/openapi.json	writes the API's list from a release
var openAPI = flag.String("openapi", "", "write testdata/released/api.txt from this file")

// has fails for each line of a list that is not there any more.
func has(t *testing.T, list string, now map[string]bool, least int) {
	t.Helper()
	b, err := os.ReadFile("testdata/released/" + list)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.Trim(string(b), "\n"), "\n")
	if len(lines) < least {
		t.Fatalf("%d lines in %s", len(lines), list)
	}
	for _, l := range lines {
		if !now[l] {
			t.Errorf("%s: the release has %q", list, l)
		}
	}
}

func TestTheReleasedCommandsAreThere(t *testing.T) {
	now := map[string]bool{}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		path := strings.TrimPrefix(strings.TrimPrefix(c.CommandPath(), "contrail"), " ")
		now[path] = true
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { now[path+" --"+f.Name] = true })
		for _, part := range c.Commands() {
			walk(part)
		}
	}
	walk(root())
	has(t, "cli.txt", now, 190)
}

func TestTheReleasedSettingsAreThere(t *testing.T) {
	now := map[string]bool{}
	settingNames(reflect.TypeFor[config.Config](), "", now)
	has(t, "config.txt", now, 60)
}

// settingNames lists the settings of a section by their full names.
func settingNames(typ reflect.Type, path string, into map[string]bool) {
	for i := range typ.NumField() {
		f := typ.Field(i)
		name, rest, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if name == "-" {
			continue
		}
		at := path + name
		switch {
		case rest == "inline":
			settingNames(f.Type, path, into)
		case f.Type.Kind() == reflect.Struct:
			settingNames(f.Type, at+".", into)
		case f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() == reflect.Struct:
			settingNames(f.Type.Elem(), at+"[].", into)
		default:
			into[at] = true
		}
	}
}

// Paths, methods, parameters and the fields of answers stay, with their types; what may be asked needs nothing more.
func TestTheReleasedAPI(t *testing.T) {
	if *openAPI != "" {
		lines := slices.Sorted(maps.Keys(apiOf(t, *openAPI)))
		err := os.WriteFile("testdata/released/api.txt", []byte(strings.Join(lines, "\n")+"\n"), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	now := apiOf(t, "../../ui/api/openapi.json")
	has(t, "api.txt", now, 500)
	b, err := os.ReadFile("testdata/released/api.txt")
	if err != nil {
		t.Fatal(err)
	}
	for l := range now {
		of, _, needed := strings.Cut(l, " needs ")
		if needed && strings.Contains(string(b), of+" ") && !strings.Contains(string(b), l+"\n") {
			t.Errorf("requests of the release lack what is needed now: %s", l)
		}
	}
}

type schema = map[string]any

// apiOf lists what an OpenAPI document says, a line for each thing.
func apiOf(t *testing.T, file string) map[string]bool {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Paths      map[string]map[string]schema
		Components struct{ Schemas map[string]schema }
	}
	err = json.Unmarshal(b, &doc)
	if err != nil {
		t.Fatal(err)
	}
	lines := map[string]bool{}
	for path, methods := range doc.Paths {
		for method, o := range methods {
			call := strings.ToUpper(method) + " " + path
			lines[call] = true
			params, _ := o["parameters"].([]any)
			for _, p := range params {
				p := p.(schema)
				lines[fmt.Sprintf("%s takes %v", call, p["name"])] = true
				if p["required"] == true {
					lines[fmt.Sprintf("%s needs %v", call, p["name"])] = true
				}
			}
			answers, _ := o["responses"].(schema)
			for _, code := range slices.Sorted(maps.Keys(answers)) {
				content, _ := answers[code].(schema)["content"].(schema)
				for kind, c := range content {
					s, _ := c.(schema)["schema"].(schema)
					lines[fmt.Sprintf("%s answers %s %s %s", call, code, kind, typeOf(s))] = true
				}
			}
		}
	}
	for name, s := range doc.Components.Schemas {
		fields, _ := s["properties"].(schema)
		for field, of := range fields {
			lines[fmt.Sprintf("%s.%s is %s", name, field, typeOf(of.(schema)))] = true
		}
	}
	return lines
}

func typeOf(s schema) string {
	if ref, ok := s["$ref"].(string); ok {
		return ref[strings.LastIndex(ref, "/")+1:]
	}
	if items, ok := s["items"].(schema); ok {
		return "[]" + typeOf(items)
	}
	if more, ok := s["additionalProperties"].(schema); ok {
		return "map of " + typeOf(more)
	}
	return fmt.Sprint(s["type"])
}
