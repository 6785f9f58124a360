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

// The files in testdata/released list the commands, settings and API of all releases up to 0.7.0. Scripts
// and dashboards written against them must work with every later version, so lines are only added, and only
// for a new release. To extend the API list from a release's OpenAPI document, run:
//
//	go test ./cmd/contrail -run TestReleasedAPI -openapi path/to/openapi.json
var openAPI = flag.String("openapi", "", "extend testdata/released/api.txt from this file")

// checkReleased fails the test for each line of the named list that is missing from current, or if the list has fewer
// than minLines lines.
func checkReleased(t *testing.T, list string, current map[string]bool, minLines int) {
	t.Helper()
	b, err := os.ReadFile("testdata/released/" + list)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.Trim(string(b), "\n"), "\n")
	if len(lines) < minLines {
		t.Fatalf("%d lines in %s", len(lines), list)
	}
	for _, l := range lines {
		if !current[l] {
			t.Errorf("%s: %q was released but no longer exists", list, l)
		}
	}
}

func TestReleasedCommands(t *testing.T) {
	current := map[string]bool{}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		path := strings.TrimPrefix(strings.TrimPrefix(c.CommandPath(), "contrail"), " ")
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		for _, name := range append([]string{c.Name()}, c.Aliases...) {
			if c.HasParent() {
				path = strings.TrimSpace(strings.TrimPrefix(c.Parent().CommandPath(), "contrail") + " " + name)
			}
			current[path] = true
			for _, flags := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
				flags.VisitAll(func(f *pflag.Flag) { current[path+" --"+f.Name] = true })
			}
		}
		for _, part := range c.Commands() {
			walk(part)
		}
	}
	walk(rootCommand())
	checkReleased(t, "cli.txt", current, 1800)
}

func TestReleasedSettings(t *testing.T) {
	current := map[string]bool{}
	settingNames(reflect.TypeFor[config.Config](), "", current)
	checkReleased(t, "config.txt", current, 100)
}

// settingNames adds the full names of the settings in typ to into.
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
			into[at] = true
			settingNames(f.Type.Elem(), at+"[].", into)
		case f.Type.Kind() == reflect.Map && f.Type.Elem().Kind() == reflect.Struct:
			into[at] = true
			settingNames(f.Type.Elem(), at+".ID.", into)
			settingNames(f.Type.Elem(), at+".NAME.", into)
		default:
			into[at] = true
		}
	}
}

// Released paths, methods, parameters and response fields must keep their names and types, and
// released calls must not gain required parameters.
func TestReleasedAPI(t *testing.T) {
	if *openAPI != "" {
		earlier, err := os.ReadFile("testdata/released/api.txt")
		if err != nil {
			t.Fatal(err)
		}
		facts := apiFacts(t, *openAPI)
		for l := range strings.Lines(string(earlier)) {
			facts[strings.TrimSpace(l)] = true
		}
		lines := slices.Sorted(maps.Keys(facts))
		err = os.WriteFile("testdata/released/api.txt", []byte(strings.Join(lines, "\n")+"\n"), 0o644)
		if err != nil {
			t.Fatal(err)
		}
	}
	current := apiFacts(t, "../../ui/api/openapi.json")
	checkReleased(t, "api.txt", current, 2000)
	b, err := os.ReadFile("testdata/released/api.txt")
	if err != nil {
		t.Fatal(err)
	}
	for l := range current {
		of, _, needed := strings.Cut(l, " needs ")
		if needed && strings.Contains(string(b), of+" ") && !strings.Contains(string(b), l+"\n") {
			t.Errorf("a released call has a new required parameter: %s", l)
		}
	}
}

type schema = map[string]any

// apiFacts returns one line for each call, parameter, response and field in an OpenAPI document.
func apiFacts(t *testing.T, file string) map[string]bool {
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
			responses, _ := o["responses"].(schema)
			for _, code := range slices.Sorted(maps.Keys(responses)) {
				content, _ := responses[code].(schema)["content"].(schema)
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
