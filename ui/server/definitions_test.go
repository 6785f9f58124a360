package server

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeDefiner plans each entry as a change in two broker groups. It fails for the topic "flaky" in the second.
type fakeDefiner struct {
	applied []string
}

func (f *fakeDefiner) Definitions(bool, ...string) (api.Definitions, error) {
	return api.Definitions{Topics: []api.TopicDefinition{{Name: "orders", Queues: new(int32(4))}}}, nil
}

func (f *fakeDefiner) step(i int, name, action string) sources.Step {
	return sources.Step{
		ResourceChange: api.ResourceChange{Kind: api.KindTopic, Name: name, Index: i, Action: action, NeedsForce: name == "busy",
			Pending: []string{"a", "b"}},
		Apply: func(in string) error {
			if name == "flaky" && in == "b" {
				return errors.New("no leader")
			}
			f.applied = append(f.applied, name+"@"+in)
			return nil
		}}
}

func (f *fakeDefiner) PlanApply(r *api.ApplyDefinitions) (steps []sources.Step, err error) {
	for i, d := range r.Topics {
		action := api.ActionUpdate
		if r.Mode == api.ModeCreate {
			action = api.ActionCreate
		}
		steps = append(steps, f.step(i, d.Name, action))
	}
	return steps, nil
}

func (f *fakeDefiner) PlanDelete(r *api.DeleteDefinitions) (steps []sources.Step, err error) {
	for i, name := range r.Topics {
		step := f.step(i, name, api.ActionDelete)
		if name == "gone" {
			step.Error, step.Missing, step.Pending = "it does not exist", true, nil
		}
		steps = append(steps, step)
	}
	return steps, nil
}

func (f *fakeDefiner) ParseMetadata([]byte) (api.ParsedDefinitions, error) {
	return api.ParsedDefinitions{}, rejection{problem.ResponseInvalid, "invalid JSON"}
}

// infoRegistry is a Registry in memory.
type infoRegistry struct {
	sources.NoRegistry
	mu    sync.Mutex
	state registry.State
}

func (r *infoRegistry) Current() *registry.State {
	r.mu.Lock()
	defer r.mu.Unlock()
	return new(r.state)
}

func (r *infoRegistry) Change(_ context.Context, c *registry.Change) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := r.state.Apply(c, time.Now())
	if err == nil {
		r.state = *next
	}
	return err
}

func withDefiner(t *testing.T, change func(*sources.Options)) (*console, *fakeOperator, *infoRegistry) {
	o, r := &fakeOperator{}, &infoRegistry{}
	return newConsole(t, func(options *sources.Options) {
		if options.Operator, options.Registry = o, r; change != nil {
			change(options)
		}
	}), o, r
}

func TestInfoIsStoredReturnedAndDeleted(t *testing.T) {
	c, _, r := withDefiner(t, nil)
	for _, fields := range []string{`"team":" shop ","runbook":"https://wiki.example.com/x"`, `"description":"订单"`} {
		decode[api.ResourceChanges](t, post(c, "/definitions/apply", `{"mode":"update","topics":[{"name":"orders",`+fields+`}]}`))
	}
	want := api.ResourceInfo{Description: "订单", Team: "shop", Runbook: "https://wiki.example.com/x"}
	if got := decode[api.DescribedTopic](t, c.get(t, "/api/v1/topics/orders")); got.ResourceInfo != want || got.Name != "orders" {
		t.Errorf("got %+v, want orders with %+v", got, want)
	}
	if o, _ := r.state.Get(registry.KindTopic, "orders"); !strings.HasPrefix(o.ChangedBy, "console, ") {
		t.Errorf("the change is recorded under %q", o.ChangedBy)
	}
	decode[api.ResourceChanges](t, post(c, "/definitions/delete", `{"topics":["orders"]}`))
	if len(r.state.All()) != 0 {
		t.Errorf("the description outlived its topic: %+v", r.state.All())
	}
}

func TestLeftoverInfoCanBeDeleted(t *testing.T) {
	c, _, r := withDefiner(t, nil)
	r.state = *registry.Of(0, registry.Object{Kind: registry.KindTopic, Name: "gone", Spec: []byte(`{"team":"a"}`)})
	decode[api.ResourceChanges](t, post(c, "/definitions/delete", `{"topics":["gone"]}`))
	wantProblem(t, post(c, "/definitions/delete", `{"topics":["gone"]}`), http.StatusBadRequest, "does not exist")
}

func TestInvalidBatchChangesNothing(t *testing.T) {
	c, o, r := withDefiner(t, nil)
	for entry, want := range map[string]string{
		`{"name":"x","runbook":"javascript:alert(1)"}`:          "http://",
		`{"name":"x","team":"a\nb"}`:                            "control characters",
		`{"name":"x","team":"` + strings.Repeat("队", 65) + `"}`: "65 characters, and the limit is 64",
		`{"name":"busy"}`:                                       "force",
	} {
		wantProblem(t, post(c, "/definitions/apply", `{"mode":"merge","topics":[{"name":"good","team":"a"},`+entry+`]}`),
			http.StatusBadRequest, "nothing was changed", want)
	}
	preview := decode[api.ResourceChanges](t, post(c, "/definitions/apply",
		`{"mode":"merge","dryRun":true,"topics":[{"name":"good","team":"a"},{"name":"x","runbook":"ftp://x"}]}`))
	if preview.Error == "" || preview.Changes[0].Status != api.StatusPlanned || preview.Changes[1].Status != api.StatusInvalid {
		t.Errorf("got the preview %+v", preview)
	}
	decode[api.ResourceChanges](t, post(c, "/definitions/delete", `{"dryRun":true,"topics":["orders"]}`))
	if len(o.applied) != 0 || r.state.Version != 0 {
		t.Errorf("applied %v and stored %+v", o.applied, r.state)
	}
}

func TestFailedBatchReportsItsProgress(t *testing.T) {
	c, _, r := withDefiner(t, nil)
	result := decode[api.ResourceChanges](t, post(c, "/definitions/apply",
		`{"mode":"merge","topics":[{"name":"first","team":"a"},{"name":"flaky","team":"a"},{"name":"last","team":"a"}]}`))
	var got []string
	for _, v := range result.Changes {
		got = append(got, fmt.Sprint(v.Status, v.Applied, v.Pending, v.InfoPending))
	}
	want := []string{"done[a b] [] false", "failed[a] [b] true", "not-started[] [a b] true"}
	if !slices.Equal(got, want) || !strings.Contains(result.Error, "b: no leader") {
		t.Errorf("got %q and the error %q, want %q", got, result.Error, want)
	}
	if all := r.state.All(); len(all) != 1 || all[0].Name != "first" {
		t.Errorf("stored %+v, want only the description of the completed topic", all)
	}
}

// denyingUsers denies changes to the topic "payroll".
type denyingUsers struct{ *fakeUsers }

func (denyingUsers) MayChangeTopic(_, topic string, _ netip.Addr) error {
	if topic == "payroll" {
		return errors.New("denied by Topic:payroll")
	}
	return nil
}

func TestBatchesHonorPoliciesAndReadOnlyConsoles(t *testing.T) {
	users := denyingUsers{&fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true}}}}
	guarded, o, _ := withDefiner(t, func(o *sources.Options) { o.People = users })
	readOnly, _, _ := withDefiner(t, func(o *sources.Options) { o.NoChanges = "console.actions is false" })
	auth := "Basic " + base64.StdEncoding.EncodeToString([]byte("root:rootroot"))
	for path, body := range map[string]string{
		"/definitions/apply":  `{"mode":"merge","topics":[{"name":"orders"},{"name":"payroll"}]}`,
		"/definitions/delete": `{"topics":["orders","payroll"]}`,
	} {
		wantProblem(t, post(guarded, path, body, "Authorization", auth), http.StatusForbidden, "denied by Topic:payroll")
		wantProblem(t, post(readOnly, path, body), http.StatusForbidden, "read-only")
	}
	wantProblem(t, post(guarded, "/definitions/delete", `{"topics":["orders","ledger"]}`, "Authorization", auth),
		http.StatusForbidden, "denied by Topic:ledger")
	if len(o.applied) != 0 {
		t.Errorf("applied %v", o.applied)
	}
}

func TestAnAmbiguousFileIsAnsweredWithAChoice(t *testing.T) {
	c, _, _ := withDefiner(t, nil)
	request := `{"kind":"topic","file":"` + base64.StdEncoding.EncodeToString([]byte("name,team\na,\xc1\xd6\xb9\xae")) + `"`
	w := post(c, "/definitions/parse", request+"}")
	wantProblem(t, w, http.StatusBadRequest)
	var p api.Problem
	if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || p.Choice == nil || p.Choice.Field != api.ChooseEncoding ||
		!slices.Contains(p.Choice.Options, api.ChoiceOption{Value: "euc-kr", Sample: "주문"}) {
		t.Errorf("got %s", w.Body)
	}
	if got := decode[api.ParsedDefinitions](t, post(c, "/definitions/parse", request+`,"encoding":"euc-kr"}`)); *got.Topics[0].Team != "주문" {
		t.Errorf("got %+v", got)
	}
}

func TestExportedListsCanBeImported(t *testing.T) {
	c, _, _ := withDefiner(t, nil)
	const text = "=1+1, \"引号\"\n_x0041_"
	decode[api.ResourceChanges](t, post(c, "/definitions/apply",
		fmt.Sprintf(`{"mode":"update","topics":[{"name":"orders","description":%q}]}`, text)))
	parse := func(file []byte) string {
		return `{"kind":"topic","file":"` + base64.StdEncoding.EncodeToString(file) + `"}`
	}
	want := []api.TopicDefinition{{Name: "orders", Queues: new(int32(4)), Description: new(text)}}
	for _, format := range []string{"csv", "xlsx"} {
		file := c.get(t, "/api/v1/definitions/export?kind=topic&format="+format).Body.Bytes()
		if format == "csv" && !strings.Contains(string(file), `"'=1+1`) {
			t.Errorf("the description is a formula in %q", file)
		}
		got := decode[api.ParsedDefinitions](t, post(c, "/definitions/parse", parse(file)))
		if len(got.Topics) != 1 || !reflect.DeepEqual(got.Topics[0].Description, want[0].Description) ||
			*got.Topics[0].Queues != 4 || len(got.Ignored) != 0 {
			t.Errorf("%s: got %+v", format, got)
		}
	}
	wantProblem(t, post(c, "/definitions/parse", parse([]byte("\ufeff {"))), http.StatusBadRequest, "invalid JSON")
}
