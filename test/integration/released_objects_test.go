//go:build integration

package integration

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/test/harness"
)

// TestReleasedObjects checks that a release's registry and audit log are the same before and after a change, which
// converts those of 0.3.0. objects.txt lists what the release's API returned.
func TestReleasedObjects(t *testing.T) { eachRelease(t, "0.3.0", checkReleasedObjects) }

func checkReleasedObjects(t *testing.T, r release) {
	listed, err := os.ReadFile(r.file("objects.txt"))
	if err != nil {
		t.Fatal(err)
	}
	data, extra := r.file("data.tar.gz"), observe+"audit: {keepFor: 87600h}\n"
	restore := r.restore(t, "--without-trail")
	for name, o := range map[string]harness.Options{
		"data": {Trail: "off", Data: data, Extra: extra}, "backup": {Trail: "off", KeepAll: true, Extra: extra, Before: restore},
	} {
		p := harness.Start(t, o)
		check := func(when string) {
			testenv.Await(t, name+" "+when, func() error {
				got := storedObjects(p)
				missing := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(listed)), "\n"), func(line string) bool {
					return slices.Contains(got, line) || name == "backup" && strings.HasPrefix(line, "/audit cluster.backup")
				})
				return harness.Unless(len(missing) == 0, "these lines are missing: %q", missing)
			})
		}
		check("at the start")
		harness.Contrail(t, "group", "pause", "crm", "--reason", "converts the registry", "--server", "http://"+p.Console)
		check("after a change")
		p.Stop()
		p.Run()
		check("after a restart")
		p.Stop()
	}
}

// storedObjects returns one line for each audit record, and one for each value in the API's responses.
func storedObjects(p *harness.Process) (lines []string) {
	var flatten func(path string, v any)
	flatten = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for name, field := range v {
				flatten(path+"."+name, field)
			}
		case []any:
			for _, element := range v {
				o, _ := element.(map[string]any)
				key, _ := cmp.Or(o["name"], o["id"], o["group"], o["topic"]).(string)
				flatten(path+"["+key+"]", element)
			}
		default:
			text, _ := json.Marshal(v)
			lines = append(lines, path+" = "+string(text))
		}
	}
	for _, path := range []string{"/alerting", "/controls", "/definitions", "/masking", "/reconciliation/daily", "/replays",
		"/topics/orders/schema"} {
		var v any
		_ = harness.API(p.Console, path, &v) // after an error the caller finds lines missing and tries again
		flatten(path, v)
	}
	var log audit.Result
	_ = harness.API(p.Console, "/audit?limit=1000", &log)
	for _, r := range log.Records {
		lines = append(lines, fmt.Sprintf("/audit %s %s ", r.Action, r.Resource))
	}
	return lines
}
