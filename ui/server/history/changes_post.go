package history

import (
	"fmt"
	"net/http"
	"time"

	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits on the time of a posted change.
const (
	maxPostedAge  = 7 * 24 * time.Hour
	maxPostedSkew = time.Minute // allows for clock skew
)

// PostChange records an external event, such as a deployment, in the trail.
func PostChange(c *call.Call, _ *call.None, b *api.PostChange) (*changes.Change, error) {
	if c.Post == nil {
		return nil, &problem.Problem{Status: http.StatusServiceUnavailable, Title: "cannot record the change",
			Detail: notrail.NoTrailText, Next: "enable the trail with trail.engine"}
	}
	h, err := postedEvent(c, b, time.Now())
	if err != nil {
		return nil, err
	}
	if t := c.Team; t != nil {
		if err := t.MayPost(b.Topic, b.Group); err != nil {
			return nil, err
		}
	}
	h.Detail = map[string]string{trail.DetailCode: trail.ChangePosted, "by": c.Actor()}
	c.Post(h)
	c.LogAction("post change", nil, "text", b.Text, "topic", b.Topic, "group", b.Group)
	return new(changes.Fold(cached.AsRepeated([]trail.Event{h}))[0]), nil
}

// postedEvent validates a posted change and converts it to an event. Unknown names are rejected,
// because no page would show such an event.
func postedEvent(c *call.Call, b *api.PostChange, now time.Time) (h trail.Event, err error) {
	if err := call.Required("text", b.Text); err != nil {
		return h, err
	}
	if _, ok := c.Broker.InspectTopic(b.Topic); b.Topic != "" && !ok {
		return h, problem.NotFound("no such topic", b.Topic)
	}
	if _, ok := c.Broker.InspectGroup(b.Group); b.Group != "" && !ok {
		return h, problem.NotFound("no such consumer group", b.Group)
	}
	at := now
	if b.Time != 0 {
		at = time.UnixMilli(b.Time)
	}
	if at.Before(now.Add(-maxPostedAge)) || at.After(now.Add(maxPostedSkew)) {
		return h, problem.BadParam("time", fmt.Sprint(b.Time),
			fmt.Sprintf("a Unix time in ms within the last %d days (the current time is %d)", int(maxPostedAge.Hours()/24),
				now.UnixMilli()))
	}
	return trail.Event{AtMicros: min(at.UnixMicro(), now.UnixMicro()), Kind: trail.KindDeploy, Topic: b.Topic,
		Group: b.Group, Text: b.Text, Count: 1}, nil
}
