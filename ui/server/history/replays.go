package history

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/idmatch"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const (
	replayCheckTime  = 8 * time.Second // spent on finding the outcomes for a preview
	replayExamples   = 20              // for each outcome
	MaxReplayRequest = 48 << 10        // leaves space for the progress in a registry object
)

func replaySources(c *call.Call) (*replay.Sources, error) {
	if c.TrailOff() || c.DeliverReplay == nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "a replay needs the trail", Detail: notrail.NoTrailText,
			Next: "enable it with trail.engine, or reset the group's offsets instead"}
	}
	return &replay.Sources{Trail: c.Trail, Broker: c.Broker, Deliver: c.DeliverReplay, RestoreIDs: c.RestoreIDs}, nil
}

// planReplay selects the messages of a replay, and returns the plan with the context for further queries.
func planReplay(c *call.Call, group string, r *api.ReplayRequest) (context.Context, *replay.Sources, *replay.Plan, error) {
	g, err := c.FindGroup(group)
	if err != nil {
		return nil, nil, nil, err
	}
	if to := r.Selection.DeliveredTo; c.Team != nil && to != "" && !c.Team.SeesGroup(to) {
		return nil, nil, nil, problem.NotFound("no such consumer group", to)
	}
	from, err := replaySources(c)
	if err == nil {
		_, err = c.SearchesIDs(r.Selection.Key, r.Selection.KeyField)
	}
	if err != nil {
		return nil, nil, nil, err
	}
	ctx, err := c.AcquireHeavy(reviewTimeout)
	if err != nil {
		return nil, nil, nil, err
	}
	p, err := from.Plan(ctx, &g, *r, func(topic string) error {
		if err := c.MayRead([]byte(topic)); err != nil || !r.Selection.NeedsKeys() {
			return err
		}
		if r.Selection.FollowsIDs() { // the job compares all IDs, including the masked ones
			return masked.RequireUnmasked(ctx, topic, "a replay that follows business IDs")
		}
		return masked.RequireKeys(ctx, topic)
	})
	_, isAmbiguous := errors.AsType[*idmatch.AmbiguousError](err)
	if isAmbiguous || err == nil && p.SearchedIDs {
		c.AuditIDSearch(r.Selection.Topic, r.Selection.KeyField)
	}
	if err == nil && p.SearchedIDs {
		ranges := c.Unindexed(ctx, r.Selection.FromMicros, cmp.Or(r.Selection.ToMicros, time.Now().UnixMicro()), p.Job.Topics...)
		if p.Unchecked || slices.ContainsFunc(ranges, idmatch.Doubts) {
			p.Warnings, p.Job.Incomplete = append(p.Warnings, replay.WarnUnindexed), true
		}
	}
	return ctx, from, p, replayProblem(call.AmbiguousProblem(err))
}

func replayProblem(err error) error {
	if _, ok := errors.AsType[*problem.Problem](err); ok || err == nil {
		return err
	}
	if sources.IsOverBudget(err) {
		return sources.RejectedEdits(err)
	}
	if _, ok := errors.AsType[*replay.InvalidError](err); ok || call.ResponseCode(err) == problem.ResponseInvalid {
		return &problem.Problem{Status: http.StatusBadRequest, Title: "invalid replay", Detail: err.Error(), Next: "correct the request"}
	}
	return problem.BrokerFailed("the replay request failed", err)
}

func PreviewReplay(c *call.Call, in *call.GroupPath, r *api.ReplayRequest) (*api.ReplayPreview, error) {
	ctx, from, p, err := planReplay(c, in.Group, r)
	if err != nil {
		return nil, err
	}
	out := api.ReplayPreview{Request: p.Job.Request, Topics: p.Job.Topics, Selected: p.Job.Selected,
		Consumers: p.Consumers, Warnings: p.Warnings, Coverage: p.Coverage}
	if sel := &out.Request.Selection; sel.State == trail.StateSwallowed {
		out.Errors = messages.ErrorsOfReplay(c, ctx, in.Group, p.Messages)
		out.Errors.FromMicros, out.Errors.ToMicros = sel.FromMicros, sel.ToMicros
	}
	ctx, cancel := context.WithTimeout(ctx, replayCheckTime)
	defer cancel()
	labels := c.NewLabeler(call.PageLabelTime)
	err = from.Check(ctx, &p.Job, &p.Selected, func(m api.ReplayMessage, stored *trail.Message) error {
		if replay.Count(&out.Counts, m.Outcome) <= replayExamples {
			m.BusinessID = labels.Label(ctx, m.Topic, stored)
			out.Examples = append(out.Examples, m)
		}
		return nil
	})
	if err == nil && errors.Is(ctx.Err(), context.Canceled) { // only the time limit may leave the counts partial
		err = ctx.Err()
	}
	return &out, replayProblem(err)
}

func StartReplay(c *call.Call, in *call.GroupPath, r *api.ReplayRequest) (*api.Replay, error) {
	ctx, _, p, err := planReplay(c, in.Group, r)
	if err != nil {
		return nil, err
	}
	if ctx.Err() != nil {
		return nil, replayProblem(ctx.Err())
	}
	if p.NoSuchID {
		return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "nothing to replay", Detail: "no selected message has this business ID",
			Next: "check the time range and the field"}
	}
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout) // the query's limits must not interrupt the change
	defer cancel()
	c.AllowWriting(api.RequestTimeout)
	j, now := &p.Job, time.Now().UnixMilli()
	j.ID, j.By, j.StartedAt, j.UpdatedAt, j.State = strings.ToLower(rand.Text()[:10]), c.Actor(), now, now, replay.Trying
	if j.Request.SkipTrial {
		j.State = replay.Running
	}
	err = replay.Create(ctx, c.Registry, j)
	sel := &j.Request.Selection
	c.LogAction("start a replay", err, "group", j.Group, "replay", j.ID, "topics", strings.Join(j.Topics, " "),
		"selectedBy", sel.By, "from", call.Iso(sel.FromMicros/1000), "to", call.Iso(sel.ToMicros/1000),
		"consumers", strings.Join(sel.Consumers, " "), "messages", j.Selected, "again", j.Request.Again, "reason", j.Request.Reason)
	return &j.Replay, replayProblem(err)
}

// sees reports whether the user may know of a job.
func sees(ctx context.Context, j *replay.Job) bool {
	t := teams.TeamOf(ctx)
	if to := j.Request.Selection.DeliveredTo; t != nil && (!t.SeesGroup(j.Group) || to != "" && !t.SeesGroup(to)) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(j.Topics, j.Request.Selection.NextTopics()), func(topic string) bool { return !masked.CanRead(ctx, topic) })
}

type replaysQuery struct {
	Group string `query:"group" doc:"Only the replays to this consumer group."`
	call.ByTeam
}

func Replays(c *call.Call, in *replaysQuery) (*api.Replays, error) {
	var out api.Replays
	state := c.Registry.Current()
	for _, j := range replay.Jobs(state) {
		if (in.Group == "" || in.Group == j.Group) && in.Selects(state, api.KindGroup, j.Group) && sees(c.Ctx, &j) {
			out.Replays = append(out.Replays, j.Replay)
		}
	}
	return &out, nil
}

type replayPath struct {
	call.GroupPath
	ID string `path:"id" doc:"The ID of the replay."`
}

// findReplay returns the job that the request's path names.
func findReplay(c *call.Call, in *replayPath) (replay.Job, error) {
	id := strings.ToLower(in.ID)
	j, ok := replay.Get(c.Registry.Current(), id)
	if !ok || j.Group != in.Group || !sees(c.Ctx, &j) {
		return j, problem.NotFound("no such replay", id)
	}
	return j, nil
}

func StopReplay(c *call.Call, in *replayPath, _ *api.None) (*api.Replay, error) {
	return changeReplay(c, in, "stop a replay", func(ctx context.Context, id string) (replay.Job, error) {
		return replay.Stop(ctx, c.Registry, id, c.Actor())
	})
}

func ResumeReplay(c *call.Call, in *replayPath, b *api.ResumeReplay) (*api.Replay, error) {
	return changeReplay(c, in, "resume a replay", func(ctx context.Context, id string) (replay.Job, error) {
		return replay.Resume(ctx, c.Registry, id, b.Rate)
	})
}

// changeReplay applies do to the job that the path names.
func changeReplay(c *call.Call, in *replayPath, act string, do func(context.Context, string) (replay.Job, error)) (*api.Replay, error) {
	before, err := findReplay(c, in)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout)
	defer cancel()
	j, err := do(ctx, before.ID)
	c.LogAction(act, err, "group", before.Group, "replay", before.ID, "rate", j.Request.Rate)
	return &j.Replay, replayProblem(err)
}

// ExportReplay streams the messages of a replay as CSV, each with its current outcome.
func ExportReplay(c *call.Call, in *replayPath, file *call.Download) error {
	j, err := findReplay(c, in)
	if err != nil {
		return err
	}
	from, err := replaySources(c)
	if sel := &j.Request.Selection; err == nil && sel.NeedsKeys() {
		err = masked.RequireKeys(c.Ctx, slices.Concat(j.Topics, sel.NextTopics())...)
	}
	if err != nil {
		return err
	}
	ctx, err := c.AcquireHeavy(call.LabeledExportTimeout)
	if err != nil {
		return err
	}
	all, err := from.Select(ctx, &j)
	if err != nil {
		return replayProblem(err)
	}
	file.Start("replay-" + j.ID + ".csv")
	written := int64(0)
	_, _ = file.WriteString(call.CsvStart + "outcome,topic,keys,tag,id,storedAt,businessId\r\n") // the next write reports the error
	labels := c.NewLabeler(call.ExportLabelTime)
	err = from.Check(ctx, &j, &all, func(m api.ReplayMessage, stored *trail.Message) error {
		m.BusinessID = labels.Label(ctx, m.Topic, stored)
		m = masked.Redacted(ctx, m)
		written++
		return call.WriteCSV(file, []string{m.Outcome, m.Topic, strings.Join(m.Keys, " "), m.Tag, m.ID, call.Iso(m.AtMicros / 1000),
			m.BusinessID.Or("")})
	})
	if total := max(j.Selected, int64(len(all.Messages))); written < total {
		cause := errors.Join(err, ctx.Err())
		if cause == nil {
			cause = errors.New("the others are no longer in the trail")
		}
		note := fmt.Sprintf("truncated after %d of %d messages: %s", written, total, problem.Clip(cause.Error()))
		file.Truncated(note)
		return call.WriteCSV(file, []string{"note: " + note, "", "", "", "", "", ""})
	}
	return nil
}
