package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// refreshTimeout limits the wait for this node's list of applications to include a change.
const refreshTimeout = 5 * time.Second

// ChangeApplications renames, merges, splits, declares or deletes applications.
func ChangeApplications(c *call.Call, _ *call.None, b *api.ChangeApplications) (*api.ApplicationsChanged, error) {
	state, d := c.Registry.Current(), currentApplications(c)
	before := applications.Declared(state)
	after, forgotten, err := planApplications(d, before, b)
	switch {
	case errors.Is(err, applications.ErrNotFound):
		return nil, &problem.Problem{Status: http.StatusNotFound, Title: "no such application", Detail: err.Error(), Next: "check the name in the list of applications"}
	case err != nil:
		return nil, problem.NothingSaved(err.Error(), "correct the request")
	}
	out, edits := &api.ApplicationsChanged{}, applications.DeclarationEdits(state, after)
	for _, e := range edits {
		out.Changes = append(out.Changes, api.DeclarationChange{Name: e.Name, Before: declarationOf(before, e.Name), After: declarationOf(after, e.Name)})
	}
	if forgotten != nil {
		edits = append(edits, registry.Edit{Kind: applications.KindInferred, Name: forgotten.ID})
		out.Changes = append(out.Changes, api.DeclarationChange{Name: forgotten.Name})
	}
	if b.DryRun || len(edits) == 0 {
		return out, nil
	}
	err = c.SaveEdits(edits...)
	record := audited.AuditRecord(c.Request)
	record.Resource = audit.Resource("application", out.Changes[0].Name)
	for _, change := range out.Changes {
		for _, field := range audit.Diff(audit.ValuesOf(change.Before), audit.ValuesOf(change.After)) {
			field.Name = change.Name + "." + field.Name
			record.Changes = append(record.Changes, field)
		}
	}
	c.LogAction("change applications", err, "action", b.Action)
	currentApplications(c)
	return out, err
}

// currentApplications returns the applications after all stored declarations.
func currentApplications(c *call.Call) *applications.Directory {
	if c.ApplicationSource == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Ctx, refreshTimeout)
	defer cancel()
	return c.ApplicationSource.Refresh(ctx)
}

func declarationOf(all []applications.Declaration, name string) *applications.Declaration {
	if i := slices.IndexFunc(all, func(d applications.Declaration) bool { return d.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// planApplications returns the declarations after a request, and the inferred application that it deletes, if any.
func planApplications(d *applications.Directory, declared []applications.Declaration,
	b *api.ChangeApplications) (after []applications.Declaration, forgotten *applications.Application, err error) {
	namesOne := len(b.Names) == 1
	switch {
	case b.Action == api.RenameApplication && namesOne:
		after, err = d.Rename(declared, b.Names[0], b.To)
	case b.Action == api.MergeApplications && namesOne && d.Find(b.To) == nil: // that would only rename it
		err = fmt.Errorf("application %.100q %w", b.To, applications.ErrNotFound)
	case b.Action == api.MergeApplications && len(b.Names) > 0:
		after, err = d.Merge(declared, b.To, b.Names)
	case b.Action == api.SplitApplication && namesOne && len(b.Declarations) == 1:
		after, err = d.Split(declared, b.Names[0], b.Declarations[0])
	case b.Action == api.DeleteApplication && namesOne:
		return d.Delete(declared, b.Names[0])
	case b.Action == api.DeclareApplications:
		after, err = applications.Declare(declared, b.Declarations)
	default:
		err = fmt.Errorf("invalid action %.40q with %d names: must be rename, split or delete with one name, merge with at least one, or declare; "+
			"split also needs one declaration", b.Action, len(b.Names))
	}
	return after, nil, err
}
