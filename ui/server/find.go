package server

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	minFindLength  = 3 // characters; shorter text matches too many keys
	maxFindResults = 8 // results each for keys and for tags
)

// find searches keys and tags for a substring.
func (s *keyService) find(c echo.Context) error {
	p := paramsOf(c)
	text := p.text("what")
	if p.err == nil && utf8.RuneCountInString(text) < minFindLength {
		p.fail(badParam("what", text, fmt.Sprintf("at least %d characters of a key or a tag", minFindLength)))
	}
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	return writeJSON(c, s.findPartial(ctx, text))
}

func (s *keyService) findPartial(ctx context.Context, text string) api.Found {
	now := time.Now()
	out := api.Found{What: text, FromMicros: now.Add(-journeyRange).UnixMicro(), ToMicros: now.UnixMicro()}
	reader, ok := s.trail.(trail.Finder)
	err := errNoTrail
	if ok {
		var found trail.Parts
		found, err = reader.Find(ctx, trail.FindQuery{Text: text, FromMicros: out.FromMicros,
			ToMicros: out.ToMicros,
			Limit:    maxFindResults})
		out.Keys = slices.DeleteFunc(found.Keys, func(k trail.FoundKey) bool { return !canRead(ctx, k.Topic) })
		out.Tags = slices.DeleteFunc(found.Tags, func(t trail.FoundTag) bool { return !canRead(ctx, t.Topic) })
		if readsAll(ctx) { // guessed keys are derived from the keys of all topics
			out.Guessed = found.Guessed
		}
	}
	out.Coverage = s.trail.Coverage(ctx, out.FromMicros, out.ToMicros)
	addMaskedGap(ctx, &out.Coverage)
	out.Answer, out.Reason = answerOf(len(out.Keys)+len(out.Tags), out.Coverage.Complete(), err)
	if out.Answer == trail.Nothing && !readsAll(ctx) {
		out.Reason = partlySearched
	}
	return out
}
