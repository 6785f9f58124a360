package server

import (
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/tracing/trail"
)

func itoa(n int) string { return strconv.Itoa(n) }

// searchService serves message searches.
type searchService struct {
	trail trail.Reader
	perms *permissions
	slots *querySlots
}

// scheduled searches the trail for pending scheduled messages, earliest delivery time first.
func (s *searchService) scheduled(c echo.Context) error {
	p := paramsOf(c)
	q := trail.Query{Topic: p.text("topic"), ID: p.id(), Key: p.text("key"), Tag: p.text("tag"), Limit: p.limit()}
	p.fail(s.perms.maySearch(c, q.Topic))
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	schedule, ok := s.trail.(trail.Schedule)
	if !ok {
		return writeJSON(c, trail.Matches{Answer: trail.NotRecorded, Reason: noTrailText,
			Coverage: trail.Uncovered(trail.GapOff, noTrailText)})
	}
	m, err := schedule.Scheduled(ctx, q)
	if err != nil {
		m = trail.FailedMatches(clip(trail.ErrorText(err)))
	}
	hideMatches(ctx, &q, &m)
	return writeJSON(c, m)
}

func (s *searchService) searchMessages(c echo.Context) error {
	p := paramsOf(c)
	q := p.query(time.Now())
	p.fail(s.perms.maySearch(c, q.Topic))
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	m, err := visibleTrail{s.trail}.Search(trail.AllowPartial(ctx), q)
	if err != nil {
		m = trail.FailedMatches(clip(trail.ErrorText(err)))
	}
	return writeJSON(c, m)
}
