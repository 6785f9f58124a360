package history

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/daily"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func DailyStatements(c *call.Call, in *call.Subject) (*api.StatementSchedules, error) {
	return &api.StatementSchedules{Schedules: selectedSchedules(c, in.Topic, in.Group)}, nil
}

// selectedSchedules returns the schedules of a topic and a group, of which an empty one matches all, that the user sees.
func selectedSchedules(c *call.Call, topic, group string) (all []api.StatementSchedule) {
	state := c.Registry.Current()
	for _, schedule := range daily.Schedules(state) {
		if topic != "" && schedule.Topic != topic || group != "" && schedule.Group != group ||
			c.Team != nil && !(c.Team.SeesTopic(schedule.Topic) && c.Team.SeesGroup(schedule.Group)) {
			continue
		}
		out, days := describeSchedule(&schedule), schedule.Latest(state)
		if topic != "" && group != "" {
			days = schedule.Days(state)
		}
		for _, d := range slices.Backward(days) {
			out.Days = append(out.Days, api.DailyStatement{Day: d.Day, Statement: d.Statement(&schedule)})
		}
		all = append(all, out)
	}
	return all
}

func describeSchedule(s *daily.Schedule) api.StatementSchedule {
	return api.StatementSchedule{Topic: s.Topic, Group: s.Group, Zone: s.Zone, KeepDays: s.KeepDays, Since: s.Since,
		Failure: s.Failure}
}

type statementsExport struct {
	pair
	tableFormat
}

func ExportDailyStatements(c *call.Call, in *statementsExport, file *call.Download) error {
	columns := []string{"day", "topic", "group", "stored"}
	for _, row := range reconcile.Rows {
		columns = append(columns, string(row))
	}
	if err := cmp.Or(call.Required("topic", in.Topic), call.Required("group", in.Group)); err != nil {
		return err
	}
	all := selectedSchedules(c, in.Topic, in.Group)
	if len(all) == 0 {
		return noStatements()
	}
	table, err := in.startTable(file, "statements", append(columns, "replayed", "exact", "balanced", "asOf", string(reconcile.Discarded)))
	for i := 0; err == nil && i < len(all[0].Days); i++ {
		d := &all[0].Days[i]
		cells, replayed := []any{d.Day, d.Statement.Topic, d.Statement.Group, d.Statement.Stored}, int64(0)
		for _, row := range d.Statement.Rows {
			replayed += row.Replayed
		}
		for _, row := range reconcile.Rows {
			cells = append(cells, d.Statement.Messages(row))
		}
		err = table.row(d, append(cells, replayed, d.Statement.Exact, d.Statement.Balanced,
			call.TimeOf(d.Statement.AsOfMicros/1000), d.Statement.Messages(reconcile.Discarded))...)
	}
	return errors.Join(err, table.end(""))
}

func noStatements() error {
	return &problem.Problem{Status: http.StatusNotFound, Title: "no daily statements",
		Detail: "none are kept for this topic and consumer group", Next: "check the names with contrail statements list"}
}

func ChangeDailyStatements(c *call.Call, _ *call.None, r *api.ChangeStatements) (*api.ChangedStatements, error) {
	if err := call.Required("topic", r.Topic); err != nil {
		return nil, err
	}
	if err := call.Required("group", r.Group); err != nil {
		return nil, err
	}
	if err := c.MayChange(call.ChangeGroup, r.Group); err != nil {
		return nil, err
	}
	if t := c.Team; t != nil {
		if err := t.Require(sources.AnyRight, api.KindTopic, r.Topic); err != nil {
			return nil, err
		}
	}
	out, edits, err := planStatements(c, r)
	if err != nil {
		return nil, err
	}
	if !r.DryRun {
		err = c.SaveEdits(edits...)
		c.LogAction("change daily statements", err, "topic", r.Topic, "group", r.Group, "zone", out.Schedule.Zone,
			"keepDays", out.Schedule.KeepDays, "delete", r.Delete, "deletedStatements", out.Deleted)
	}
	if err != nil {
		return nil, err
	}
	return &out, nil
}

func planStatements(c *call.Call, r *api.ChangeStatements) (out api.ChangedStatements, edits []registry.Edit, err error) {
	state := c.Registry.Current()
	schedule, exists := daily.Find(state, r.Topic, r.Group)
	switch {
	case r.Delete && !exists:
		return out, nil, noStatements()
	case r.Delete:
		edits, out.Deleted = schedule.Delete(state)
	default:
		if _, err := ledgerFor(c, r.Topic, r.Group); err != nil && !exists {
			return out, nil, err
		}
		schedule, edits, out.Deleted, err = daily.Put(state, r.Topic, r.Group, r.Zone, r.KeepDays, time.Now())
		if err != nil {
			return out, nil, sources.RejectedEdits(err)
		}
	}
	out.Schedule = describeSchedule(&schedule)
	return out, edits, nil
}
