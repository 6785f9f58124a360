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
	findMin = 3 // characters: fewer are in too many keys
	findMax = 8 // keys, and tags
)

// find looks for what somebody remembers in part: of a key, of a tag.
func (s diagnosis) find(c echo.Context) error {
	p := paramsOf(c)
	text := p.text("what")
	if p.err == nil && utf8.RuneCountInString(text) < findMin {
		p.fail(badParam("what", text, fmt.Sprintf("at least %d characters of a key or a tag", findMin)))
	}
	if p.err != nil {
		return p.err
	}
	ctx, done, err := s.ask(c, requestTimeout)
	if err != nil {
		return err
	}
	defer done()
	return s.json(c, s.partsOf(ctx, text))
}

func (s diagnosis) partsOf(ctx context.Context, text string) api.Found {
	now := time.Now()
	out := api.Found{What: text, FromMicros: now.Add(-journeyRange).UnixMicro(), ToMicros: now.UnixMicro()}
	reader, ok := s.o.Trail.(trail.Finder)
	err := errNoTrail
	if ok {
		var found trail.Parts
		found, err = reader.Find(ctx, trail.FindQuery{Text: text, FromMicros: out.FromMicros,
			ToMicros: out.ToMicros,
			Limit:    findMax})
		out.Keys = slices.DeleteFunc(found.Keys, func(k trail.FoundKey) bool { return !canRead(ctx, k.Topic) })
		out.Tags = slices.DeleteFunc(found.Tags, func(t trail.FoundTag) bool { return !canRead(ctx, t.Topic) })
		if readsAll(ctx) { // guesses are modeled on the keys of all topics
			out.Guessed = found.Guessed
		}
	}
	out.Coverage = s.o.Trail.Coverage(ctx, out.FromMicros, out.ToMicros)
	out.Answer, out.Reason = answerOf(len(out.Keys)+len(out.Tags), out.Coverage.Complete(), err)
	if out.Answer == trail.Nothing && !readsAll(ctx) {
		out.Reason = partlySearched
	}
	return out
}
