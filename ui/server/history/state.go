package history

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/alerting"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

func Node(c *call.Call, _ *call.None) (*inspect.Node, error) {
	return new(c.Broker.InspectNode()), nil
}
func TrailStatus(c *call.Call, _ *call.None) (*trail.Status, error) {
	return new(teams.TrailStatus(c.Ctx, c.Trail.Status())), nil
}

func describeTopic(c *call.Call, t *inspect.Topic) api.DescribedTopic {
	return api.DescribedTopic{Topic: *t, ResourceInfo: resourceInfo(c, registry.KindTopic, t.Name),
		Rights: c.Team.Describe(api.KindTopic, t.Name)}
}

func describeGroup(c *call.Call, g *inspect.Group) api.DescribedGroup {
	return api.DescribedGroup{Group: *g, ResourceInfo: resourceInfo(c, registry.KindGroup, g.Name),
		Rights: c.Team.Describe(api.KindGroup, g.Name)}
}

func resourceInfo(c *call.Call, kind, name string) api.ResourceInfo {
	state := c.Registry.Current()
	info := state.Info(kind, name)
	if info.Team == "" {
		info.Team = state.Owner(kind, name)
	}
	return api.ResourceInfo(info)
}

func Topic(c *call.Call, in *call.TopicPath) (*api.DescribedTopic, error) {
	name := in.Topic
	t, ok := c.Broker.InspectTopic(name)
	if !ok {
		return nil, problem.NotFound("no such topic", name)
	}
	return new(describeTopic(c, &t)), nil
}

func Group(c *call.Call, in *call.GroupPath) (*api.DescribedGroup, error) {
	g, err := c.FindGroup(in.Group)
	if err != nil {
		return nil, err
	}
	return new(describeGroup(c, &g)), nil
}

type clientQuery struct {
	Client string `path:"client" doc:"Client ID."`
	Addr   string `query:"addr" doc:"Client address, if several connections share the ID. Default: the most recently active one."`
}

func Client(c *call.Call, in *clientQuery) (*inspect.ClientDetail, error) {
	d, ok := c.Broker.InspectClient(in.Client, in.Addr)
	if !ok {
		return nil, problem.NotFound("no such client is connected", in.Client)
	}
	return &d, nil
}

func Overview(c *call.Call, _ *call.None) (*api.Overview, error) {
	b := c.Broker
	topics, groups := b.InspectTopics(), b.InspectGroups()
	o := api.Overview{Node: b.InspectNode(), Trail: teams.TrailStatus(c.Ctx, c.Trail.Status()),
		Clients: len(b.InspectClients())}
	for _, a := range c.Applications().All() {
		o.Applications++
		o.Instances += len(a.Instances)
	}
	seesCluster := c.Team == nil
	if seesCluster {
		o.Series = c.Sampler.Series.Points()
	}
	if seesCluster && c.Cluster != nil {
		cluster := c.Cluster.Cluster()
		o.Changes, o.Nodes = cluster.Changes, cluster.Nodes
	}
	o.Topics, o.Unread, o.UnreadTopics = unread(topics)
	for i := range topics {
		if !topics[i].System && !belongsToGroup(&topics[i]) {
			o.UserTopics++
		}
	}
	o.Empty = !slices.ContainsFunc(topics, func(t inspect.Topic) bool { return !t.System && t.Messages > 0 })
	o.TrailOff = o.Trail.StoreText == notrail.NoTrailText
	isBehind := groupStates(c, time.Now().UnixMilli())["behind"]
	for i := range groups {
		if groups[i].System {
			continue
		}
		o.Groups++
		if isBehind(&groups[i]) {
			o.Behind++
		}
	}
	o.Lag, o.Worst = inspect.LagOf(groups), consumption.Worst(groups)
	o.Odd = consumption.OutlierConsumers(c, o.Worst)
	o.Firing, o.Episodes, o.Alerts = alerting.FiringAlerts(c)
	ctx, err := c.Acquire(api.RequestTimeout)
	var proof trail.Proof
	if err == nil {
		o.Happenings, proof, err = c.Events.Of(c.TrailScope.Restriction()).Recent(ctx, time.Now(), c.Applications())
	}
	o.Answer, o.Reason = problem.AnswerOf(len(o.Happenings), proof, err)
	return &o, nil
}

// unread returns the number of non-system topics, the names of up to MaxUnread unread topics, largest first, and the
// total number of unread topics.
func unread(topics []inspect.Topic) (count int, names []string, all int) {
	var found []inspect.Topic
	for _, t := range topics {
		if t.System {
			continue
		}
		count++
		if isUnread(&t) {
			found = append(found, t)
		}
	}
	slices.SortFunc(found, func(a, b inspect.Topic) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	for _, t := range found[:min(len(found), cached.MaxUnread)] {
		names = append(names, t.Name)
	}
	return count, names, len(found)
}

type eventsQuery struct {
	call.TimeRange
	call.Limited
}

func Happenings(c *call.Call, in *eventsQuery) (*api.Happenings, error) {
	from, to := in.FromMicros, in.ToMicros
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	found, err := c.Trail.Events(ctx, from, to, in.MaxResults())
	if err != nil {
		return nil, trailFailed(err)
	}
	return &api.Happenings{Happenings: found, Coverage: c.Trail.Coverage(ctx, from, to)}, nil
}

type ratesQuery struct {
	call.TimeRange
	Step call.Duration `query:"step" doc:"Length of one interval. Default: 1/60 of the range, and at least a minute. A busy range gets whole minutes; see stepMicros."`
	call.Subject
}

func Rates(c *call.Call, in *ratesQuery) (*api.Rates, error) {
	from, to := in.FromMicros, in.ToMicros
	finest := max(time.Second.Microseconds(), (to-from+call.MaxRatePoints-1)/call.MaxRatePoints)
	// Limit the number of points to about the width of a chart in pixels.
	step := max(in.Step.Or(max(time.Minute.Microseconds(), (to-from)/60)), finest)
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	out := &api.Rates{StepMicros: max(step, time.Minute.Microseconds())}
	out.Rates, err = c.Trail.Rates(ctx, from, to, out.StepMicros, in.Topic, in.Group)
	if err != nil {
		return nil, trailFailed(err)
	}
	if total := totalOf(out.Rates); step < out.StepMicros && total <= maxCountedFromRows {
		// The totals by minute outlive the rows, and are used if those are gone or cannot be read.
		fine, err := c.Trail.Rates(ctx, from, to, step, in.Topic, in.Group)
		if err == nil && totalOf(fine) >= total {
			out.Rates, out.StepMicros = fine, step
		}
	}
	out.Coverage = c.Trail.Coverage(ctx, from, to)
	return out, nil
}

// maxCountedFromRows limits the cost of rates with intervals of less than a minute.
const maxCountedFromRows = 1_000_000

func totalOf(rates []trail.Rate) (n uint64) {
	for i := range rates {
		n += rates[i].Count
	}
	return n
}

// trailFailed converts a trail error to a problem, for responses that have no answer field.
func trailFailed(err error) error {
	return &problem.Problem{Status: http.StatusServiceUnavailable, Title: "the trail is unavailable",
		Detail: problem.Clip(trail.ErrorText(err)), Next: "check the trail's status; message delivery is not affected", Cause: err}
}
