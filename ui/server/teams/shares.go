package teams

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/daily"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// ShareOf returns the team whose share of each limit a user uses, or "" unless it is a team user. That is the first of
// its teams. A user without one counts as a separate team.
func ShareOf(user *sources.User) string {
	switch {
	case user == nil || !user.Restricted:
		return ""
	case len(user.Teams) > 0:
		return user.Teams[0]
	}
	return "user " + user.Name
}

// storedLimits lists the limits on stored objects that teams share. The registry itself limits their bytes.
var storedLimits = []struct {
	what, kind string
	limit      int
	weight     func(*registry.Object) int // nil if each object counts as one
}{
	{"alert rules", policy.KindRule, policy.MaxRules, nil},
	{"trail rules", policy.KindRule, policy.MaxTrailRules,
		func(o *registry.Object) int { return oneIf(sources.SpecOf[policy.Rule](o).Type == policy.TypeTrail) }},
	{"silences", policy.KindSilence, policy.MaxSilences, nil},
	{"API tokens", sources.TokenKind, sources.MaxTokens, nil},
	{"rate limits", inspect.KindRateLimit, manage.MaxControls, nil},
	{"replays in progress", replay.Kind, replay.MaxUnfinished,
		func(o *registry.Object) int { return oneIf(new(sources.SpecOf[replay.Job](o)).Active()) }},
	{"schedules of daily statements", daily.KindSchedule, daily.MaxSchedules, nil},
	{"days of kept statements", daily.KindSchedule, daily.MaxStatements,
		func(o *registry.Object) int { return sources.SpecOf[daily.Schedule](o).KeepDays }},
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// teamRegistry charges a team user's stored objects to its team's shares.
type teamRegistry struct {
	sources.Registry
	share string
}

func (r teamRegistry) Change(ctx context.Context, change *registry.Change) error {
	if _, err := TryEdits(r.Current(), r.share, change); err != nil {
		return err
	}
	return r.Registry.Change(ctx, change)
}

// TryEdits charges a change to a share, which may be "", and returns the state after it. It stores nothing.
func TryEdits(before *registry.State, share string, change *registry.Change) (*registry.State, error) {
	for i := range change.Edits {
		change.Edits[i].Team = share
	}
	after, err := before.Apply(change, time.Now())
	if err != nil || share == "" {
		return after, err
	}
	for _, l := range storedLimits {
		if !slices.ContainsFunc(change.Edits, func(e registry.Edit) bool { return e.Kind == l.kind }) {
			continue
		}
		count := func(s *registry.State) (held, used int) {
			for _, o := range s.List(l.kind) {
				n := 1
				if l.weight != nil {
					n = l.weight(&o)
				}
				held, used = held+n*oneIf(o.Team == share), used+n
			}
			return held, used
		}
		_, usedBefore := count(before)
		if held, used := count(after); used > usedBefore && !registry.HasShare(held-1, used-1, l.limit) {
			return nil, &registry.BudgetError{Text: fmt.Sprintf(
				"team %q would have %d %s, which exceeds its share: half of what others leave of the limit of %d, less a reserve of %d",
				share, held, l.what, l.limit, l.limit/8)}
		}
	}
	return after, nil
}
