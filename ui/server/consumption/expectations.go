package consumption

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const maxDeadline = 365 * 24 * time.Hour

// expectationOf returns the stored expectation of a consumer group or topic.
func expectationOf(c *call.Call, kind, name string) *api.Expectation {
	stored, _ := manage.Stored[findings.Expectation](c.Registry.Current(), manage.ExpectationKinds[kind], name)
	return describeExpectation(c, kind, name, cmp.Or(stored, &findings.Expectation{}))
}

// describeExpectation returns e for the API. It does not take a declared deadline from the analysis, which is up to a bucket behind.
func describeExpectation(c *call.Call, kind, name string, e *findings.Expectation) *api.Expectation {
	out := &api.Expectation{Kind: kind, Name: name, Normal: e.Normal}
	switch analyzed := FindingsReport(c).Groups[name].Deadline; {
	case kind != api.KindGroup:
	case e.Idle:
		out.Deadline = &findings.Deadline{Source: findings.Idle}
	case e.DeadlineMillis > 0:
		micros := e.DeadlineMillis * 1000
		out.Deadline = &findings.Deadline{WaitMicros: micros, SilenceMicros: micros, Source: findings.Declared}
	case analyzed.Source == findings.Learned || analyzed.Source == findings.Default:
		out.Deadline = &analyzed
	}
	return out
}

// SetDeadline declares a group's deadline, marks the group as idle, or lets it learn its deadline again.
func SetDeadline(c *call.Call, in *call.GroupPath, b *api.SetDeadline) (*api.ExpectationChanged, error) {
	name := in.Group
	var wait time.Duration
	var err error
	word := strings.ToLower(strings.TrimSpace(b.Deadline))
	if word != findings.Idle && word != findings.Learned {
		if wait, err = parse.Duration(b.Deadline); err != nil || wait < findings.MinDeadline || wait > maxDeadline {
			return nil, problem.BadParam("deadline", b.Deadline, fmt.Sprintf("a duration from %v to %dd such as 90s or 2h, or idle, or learned",
				findings.MinDeadline, maxDeadline/(24*time.Hour)))
		}
	}
	return editExpectation(c, api.KindGroup, name, b.DryRun, func(e *findings.Expectation) error {
		e.DeadlineMillis, e.Idle = wait.Milliseconds(), word == findings.Idle
		return nil
	})
}

type findingPath struct {
	ID string `path:"id" doc:"ID of the problem."`
}

// MarkNormal records that a finding of this size is normal for its consumer group or topic.
func MarkNormal(c *call.Call, in *findingPath, b *api.MarkNormal) (*api.ExpectationChanged, error) {
	id := in.ID
	r := FindingsReport(c)
	all := slices.Concat(r.Active, r.Ended)
	i := slices.IndexFunc(all, func(f findings.Finding) bool {
		return f.ID == id && (b.DetectedMicros == 0 || f.DetectedMicros == b.DetectedMicros)
	})
	if i < 0 {
		return nil, problem.NotFound("no such problem", id)
	}
	f := &all[i]
	kind, name := teams.GroupOrTopic(f.Subject())
	if f.Level <= 0 || name == "" {
		return nil, &problem.Problem{Status: http.StatusConflict, Title: "this problem cannot be marked as normal",
			Detail: fmt.Sprintf("%s has the code %s and no level to compare later problems with", id, f.Code),
			Next:   "remove its cause, or mute its alert"}
	}
	audited.AuditRecord(c.Request).Resource = audit.Resource(kind, name)
	if err := c.MayChange(call.ChangeOf[kind], name); err != nil {
		return nil, err
	}
	return editExpectation(c, kind, name, false, func(e *findings.Expectation) error {
		e.Normal[f.Kind] = max(e.Normal[f.Kind], f.Level)
		if f.Severe() && (f.Kind == findings.Unsubscribed || f.Kind == findings.SendsRejected) {
			e.MarkedMicros = map[string]int64{f.Kind: time.Now().UnixMicro()} // a subject has only one of these kinds
		}
		return nil
	})
}

// ForgetGroupNormal and ForgetTopicNormal remove or lower a mark.
func ForgetGroupNormal(c *call.Call, in *call.GroupPath, b *api.ForgetNormal) (*api.ExpectationChanged, error) {
	return forgetNormal(c, api.KindGroup, in.Group, b)
}

func ForgetTopicNormal(c *call.Call, in *call.TopicPath, b *api.ForgetNormal) (*api.ExpectationChanged, error) {
	return forgetNormal(c, api.KindTopic, in.Topic, b)
}

func forgetNormal(c *call.Call, kind, name string, b *api.ForgetNormal) (*api.ExpectationChanged, error) {
	return editExpectation(c, kind, name, false, func(e *findings.Expectation) error {
		switch level, marked := e.Normal[b.Kind]; {
		case !marked:
			kinds := cmp.Or(strings.Join(slices.Sorted(maps.Keys(e.Normal)), ", "), "none")
			return problem.BadParam("kind", b.Kind, "a kind of problem that is marked as normal here: "+kinds)
		case b.KeepLevel < 0 || b.KeepLevel > level:
			return problem.BadParam("keepLevel", fmt.Sprint(b.KeepLevel), fmt.Sprintf("0 to %v, the marked level", level))
		}
		e.Normal[b.Kind] = b.KeepLevel
		if b.KeepLevel == 0 {
			delete(e.Normal, b.Kind)
		}
		return nil
	})
}

// editExpectation applies change to the expectation of an existing consumer group or topic.
func editExpectation(c *call.Call, kind, name string, dryRun bool,
	change func(*findings.Expectation) error) (*api.ExpectationChanged, error) {
	var exists bool
	if kind == api.KindGroup {
		_, exists = c.Broker.InspectGroup(name)
	} else {
		_, exists = c.Broker.InspectTopic(name)
	}
	if !exists {
		return nil, problem.NotFound("no such "+teams.KindNames[kind], name)
	}
	var before, after findings.Expectation
	done, err := manage.Edit(editor(c), manage.ExpectationKinds[kind], name, dryRun,
		func(old *findings.Expectation) (*findings.Expectation, error) {
			before = *cmp.Or(old, &findings.Expectation{})
			after = before
			after.Normal = map[string]float64{}
			maps.Copy(after.Normal, before.Normal)
			if err := change(&after); err != nil || after.DeadlineMillis == 0 && !after.Idle && len(after.Normal) == 0 {
				return nil, err
			}
			return &after, nil
		})
	if err != nil {
		return nil, err
	}
	if !dryRun {
		c.LogAction("change expectation", nil, kind, name)
		auditControl(c, before, after)
	}
	return &api.ExpectationChanged{Before: *describeExpectation(c, kind, name, &before),
		After: *describeExpectation(c, kind, name, &after), ControlOutcome: done.ControlOutcome}, nil
}
