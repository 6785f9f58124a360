package server

import (
	"fmt"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// How far from now a posted change may be.
const (
	postedAgo   = 7 * 24 * time.Hour
	postedAhead = time.Minute // clocks differ
)

// postChange keeps what people or their tools did, a deploy say, as an event of the trail.
func (s diagnosis) postChange(c echo.Context) error {
	var b api.PostChange
	if err := s.actBody(c, &b); err != nil {
		return err
	}
	if s.o.Post == nil {
		return &problem{Status: http.StatusServiceUnavailable, Title: "a change cannot be kept here",
			Detail: noTrailText, Next: "set trail.engine, or post it to another cluster"}
	}
	h, err := s.posting(&b, time.Now())
	if err != nil {
		return err
	}
	h.Detail = map[string]string{trail.DetailCode: trail.ChangePosted, "by": by(c)}
	s.o.Post(h)
	s.acted(c, "post change", nil, "text", b.Text, "topic", b.Topic, "group", b.Group)
	return s.json(c, changes.Fold(single([]trail.Happening{h}))[0])
}

// posting checks what was posted. A name that nothing has would be a mark that nobody ever sees.
func (s diagnosis) posting(b *api.PostChange, now time.Time) (h trail.Happening, err error) {
	if err := required("text", b.Text); err != nil {
		return h, err
	}
	if _, ok := s.o.Broker.InspectTopic(b.Topic); b.Topic != "" && !ok {
		return h, notFound("this broker has no such topic", b.Topic)
	}
	if _, ok := s.o.Broker.InspectGroup(b.Group); b.Group != "" && !ok {
		return h, notFound("this broker has no such consumer group", b.Group)
	}
	at := now
	if b.Time != 0 {
		at = time.UnixMilli(b.Time)
	}
	if at.Before(now.Add(-postedAgo)) || at.After(now.Add(postedAhead)) {
		return h, badParam("time", fmt.Sprint(b.Time),
			fmt.Sprintf("ms since 1970, from %d days ago until now, which is %d", int(postedAgo.Hours()/24),
				now.UnixMilli()))
	}
	return trail.Happening{AtMicros: min(at.UnixMicro(), now.UnixMicro()), Kind: trail.KindDeploy, Topic: b.Topic,
		Group: b.Group, Text: b.Text, Count: 1}, nil
}
