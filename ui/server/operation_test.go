package server

import (
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// dump is a handler that makes no check of its own.
func dump(c *call.Call, in *call.TopicPath, file *call.Download) error {
	views, err := c.Broker.Read("broker-a", in.Topic, 0, 0, 10)
	file.Start("dump")
	for _, v := range views {
		_, err = file.Write(v.Body())
	}
	return err
}

func compact(*call.Call, *call.TopicPath, *api.None) (*api.None, error) { panic("bug") }

func TestNewOperationIsRestrictedMaskedAndAudited(t *testing.T) {
	c, log := auditedConsole(t)
	c.o.People.(*fakeUsers).set(teamUser)
	c.broker.store(1000, 0, 0, []byte(`{"card":"4111","item":"book"}`), "UNIQ_KEY", "ID1")
	rule := registry.Edit{Kind: masking.RegistryKind, Name: "orders", Spec: []byte(`{"fields":["card"]}`)}
	if err := c.o.Registry.Change(t.Context(), &registry.Change{Edits: []registry.Edit{rule}}); err != nil {
		t.Fatal(err)
	}
	for _, op := range []Operation{
		{"dump", "/topics/:topic/dump", getFile(dump), view, forTeams, masked.KeysOrBodies, asExport("topic.dump"), "Dump"},
		{"compact", "/topics/:topic/compact", postJSON(compact), updateTopic, forTeams, masked.Metadata, asChange("topic.compact"), "Compact"},
	} {
		if err := c.add(&op); err != nil {
			t.Fatal(err)
		}
	}
	root, team, reader := signedIn(t, c, "root"), signedIn(t, c, teamUser.Name), signedIn(t, c, "ann")
	log.take()
	for _, x := range []struct {
		user         func(*http.Request)
		path         string
		status       int
		body, record string
	}{
		{root, "orders/dump", http.StatusOK, `{"card":"***","item":"book"}`, "export topic.dump Topic:orders root ok"},
		{team, "orders/dump", http.StatusOK, "", "export topic.dump Topic:orders bill ok"},
		{root, "a%2Fb/dump", http.StatusOK, "", "export topic.dump Topic:a/b root ok"},
		{root, "orders/compact", http.StatusInternalServerError, "", "change topic.compact Topic:orders root unknown"},
		{team, "orders/compact", http.StatusForbidden, "", "denial topic.compact Topic:orders bill denied"},
		{reader, "orders/compact", http.StatusForbidden, "", "denial topic.compact Topic:orders ann denied"},
	} {
		w := request(c, http.MethodGet, apiPrefix+"/topics/"+x.path, x.user)
		if strings.HasSuffix(x.path, "compact") {
			w = postAs(c, x.user, "/topics/"+x.path, "{}")
		}
		if got := log.take(); w.Code != x.status || w.Code == http.StatusOK && w.Body.String() != x.body || got != x.record {
			t.Errorf("%s: got status %d, body %q and record %q, want %d, %q and %q", x.path, w.Code, w.Body, got,
				x.status, x.body, x.record)
		}
	}
}

func TestDownloadIsAuditedBeforeItsFirstByte(t *testing.T) {
	c, log := auditedConsole(t)
	root, atStart := signedIn(t, c, "root"), ""
	log.take()
	if err := c.add(&Operation{"dump", "/dump", getFile(func(_ *call.Call, _ *call.None, file *call.Download) error {
		file.Start("dump")
		atStart = log.take()
		return nil
	}), view, clusterOnly, masked.Metadata, asExport("dump"), "Dump"}); err != nil {
		t.Fatal(err)
	}
	if request(c, http.MethodGet, apiPrefix+"/dump", root); atStart != "export dump root ok" || log.take() != "" {
		t.Errorf("got %q at the start, or a second record", atStart)
	}
}

func TestIncompleteRowIsRejected(t *testing.T) {
	for name, change := range map[string]func(*Operation){
		"no handler":              func(op *Operation) { op.Handler = Handler{} },
		"no permission":           func(op *Operation) { op.needs = permission{} },
		"no audit action":         func(op *Operation) { op.audit = auditAction{} },
		"a change for viewers":    func(op *Operation) { op.needs = view },
		"a subject that is not":   func(op *Operation) { op.needs = updateGroup },
		"an undeclared parameter": func(op *Operation) { op.Path += "/:queue" },
		"unmasked for all":        func(op *Operation) { op.masking = masked.Unmasked },
		"an unaudited download":   func(op *Operation) { op.Handler, op.audit = getFile(dump), onlyDenials },
	} {
		op := Operation{"compact", "/topics/:topic/compact", postJSON(compact), updateTopic, forTeams, masked.Metadata, asChange("a"), "A"}
		if err := op.check(); err != nil {
			t.Fatal(err)
		}
		if change(&op); op.check() == nil {
			t.Errorf("a row with %s was accepted", name)
		}
	}
}
