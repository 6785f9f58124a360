package server

import (
	"archive/zip"
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeReports stores reports in memory, newest first.
type fakeReports struct{ all []groups.Report }

func (f *fakeReports) Keep(r *groups.Report) (string, error) {
	r.ID = fmt.Sprint("r", len(f.all)+1)
	f.all = append([]groups.Report{*r}, f.all...)
	return r.ID, nil
}

func (f *fakeReports) OfGroup(string) ([]groups.Report, error) {
	return append([]groups.Report{}, f.all...), nil
}

func (f *fakeReports) Delete(_, id string) error {
	for i := range f.all {
		if f.all[i].ID == id {
			f.all = append(f.all[:i], f.all[i+1:]...)
			return nil
		}
	}
	return sources.ErrNoReport
}

func itemOf(r *groups.Report, code string) *groups.Item {
	for i := range r.Items {
		if r.Items[i].Code == code {
			return &r.Items[i]
		}
	}
	return &groups.Item{}
}

func TestGroupCheck(t *testing.T) {
	op := &fakeOperator{response: []byte("{\"jstack\":\"ConsumeMessageThread_1  TID: 41 STATE: BLOCKED\nConsumeMessageThread_1  shop.Ledger.book(Ledger.java:41)\n\"}")}
	kept := &fakeReports{}
	k := newConsole(t, func(o *sources.Options) {
		withOperator(op)(o)
		o.ReadTrail, o.Reports = reading(&workTrail{fakeTrail: &fakeTrail{}}), kept
	})
	g := k.broker.groups["billing"]
	g.Members, g.ConsumeEnable, g.Consistent = []inspect.Member{{ClientID: "j", Language: "JAVA"}}, true, true
	k.broker.groups["billing"] = g
	r := decode[groups.Report](t, post(k, "/groups/billing/checks", `{}`))
	if i := itemOf(&r, groups.ItemThreads); i.Verdict != groups.Problem || !strings.Contains(i.Found.Text, "j") {
		t.Errorf("%+v", i)
	}
	if len(r.Members) != 1 || !r.Members[0].Deadlock || !strings.Contains(r.Members[0].Threads, "Ledger.book") {
		t.Errorf("%+v", r.Members)
	}
	op.response = []byte(`{}`)
	second := decode[groups.Report](t, post(k, "/groups/billing/checks", `{}`))
	one := decode[api.GroupCheck](t, k.get(t, "/api/v1/groups/billing/checks/"+second.ID))
	if one.With == "" || len(one.Changes) != 1 || one.Changes[0].Code != groups.ItemThreads {
		t.Errorf("compared to %q: %+v", one.With, one.Changes)
	}
	w := k.get(t, "/api/v1/groups/billing/checks/"+r.ID+"/export?format=xlsx")
	if _, err := zip.NewReader(bytes.NewReader(w.Body.Bytes()), int64(w.Body.Len())); err != nil || w.Code != 200 {
		t.Errorf("%d %v", w.Code, err)
	}
	w = k.get(t, "/api/v1/groups/billing/checks/"+r.ID+"/export?format=json")
	if same := decode[groups.Report](t, w); same.ID != r.ID {
		t.Errorf("%+v", same)
	}
	wantProblem(t, k.get(t, "/api/v1/groups/billing/checks/"+r.ID+"/export?format=pdf"), http.StatusBadRequest, "xlsx")
	if w := post(k, "/groups/billing/checks/"+r.ID+"/delete", `{}`); w.Code != 200 || len(kept.all) != 1 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	wantProblem(t, k.get(t, "/api/v1/groups/billing/checks/"+r.ID), http.StatusNotFound, "no such report")
}

func TestReadOnlyGroupCheck(t *testing.T) {
	op := &fakeOperator{}
	k := newConsole(t, func(o *sources.Options) { withOperator(op)(o); o.NoChanges = "console.actions is false" })
	wantProblem(t, post(k, "/groups/billing/checks", `{}`), http.StatusForbidden, "console.actions")
	r := decode[groups.Report](t, k.get(t, "/api/v1/groups/billing/check"))
	i := itemOf(&r, groups.ItemThreads)
	if i.Verdict != groups.Unknown || !strings.Contains(i.Found.Text, "console.actions") || len(op.calls) != 0 {
		t.Errorf("%+v, calls %q", i, op.calls)
	}
}
