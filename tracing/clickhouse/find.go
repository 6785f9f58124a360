package clickhouse

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// To guess a key from a number, Find assumes that keys have the form prefix, number, suffix, and
// learns the prefixes and suffixes from recent messages.
const (
	shapesSpan    = 10 * time.Minute
	maxShapes     = 20
	keysOfTopic   = 100     // from which shapes are learned
	maxShapeRows  = 100_000 // of all topics, from a server
	maxAffixRunes = 60
)

var number = regexp.MustCompile(`^[0-9]{3,30}$`)

// Find implements trail.Finder.
func (reader *Reader) Find(ctx context.Context, q trail.FindQuery) (found trail.Parts, err error) {
	s := reader.searches()
	var refused, failed, sent []trail.FoundKey
	hasText := containsText(q.Text)
	err = parallel(ctx, []func(context.Context) error{
		func(ctx context.Context) (err error) {
			refused, err = s.findKeys(ctx, q.Limit, keySource{how: trail.KeyRefused, rows: eventRows.between(q.FromMicros, q.ToMicros, col.Kind.Is(trail.KindRefusal)),
				keys: col.EventDetail.Of(trail.DetailKeys).Words().Filter(hasText), topic: col.Topic, text: col.Text})
			return err
		},
		func(ctx context.Context) (err error) {
			failed, err = s.findKeys(ctx, q.Limit, keySource{how: trail.KeyRetried, rows: messageRows.between(q.FromMicros, q.ToMicros, expr.Or(inRetryTopic, inDeadTopic)),
				keys: col.Keys.List().Filter(hasText), topic: expr.IfText(col.OriginTopic.Is(""), col.Topic, col.OriginTopic)})
			return err
		},
		func(ctx context.Context) (err error) {
			found.Tags, err = s.findTags(ctx, q)
			return err
		},
		func(ctx context.Context) (err error) {
			if q.Errors && s.hasReports(ctx) {
				found.Errors, err = s.findErrors(ctx, q)
			}
			return err
		},
		func(ctx context.Context) (err error) {
			if number.MatchString(q.Text) {
				found.Guessed, err = s.guessKeys(ctx, q)
			}
			if err == nil && len(found.Guessed) > 0 {
				sent, err = s.findSent(ctx, q, found.Guessed)
			}
			return err
		},
	})
	for _, k := range slices.Concat(refused, failed, sent) { // a failure takes precedence over "sent"
		known := slices.ContainsFunc(found.Keys, func(f trail.FoundKey) bool { return f.Key == k.Key })
		if !known && len(found.Keys) < q.Limit {
			found.Keys = append(found.Keys, k)
		}
	}
	return found, err
}

// containsText returns the test for the keys that contain a text in any letter case.
func containsText(text string) expr.Predicate {
	lower := strings.ToLower(text)
	return expr.Predicate{SQL: "positionCaseInsensitiveUTF8(k, " + expr.Quote(text) + ") > 0",
		Holds: func(k string) bool { return strings.Contains(strings.ToLower(k), lower) }}
}

// contains is like containsText for an expression.
func contains(t expr.Text, text string) expr.Bool {
	return t.Test("positionCaseInsensitiveUTF8($1, "+expr.Quote(text)+") > 0", containsText(text).Holds)
}

// A keySource describes the rows in which findKeys searches.
type keySource struct {
	rows        scan
	keys        expr.TextList // the matching ones
	how         string        // trail.KeyRetried becomes trail.KeyDead for a key that is in a dead-letter topic
	topic, text expr.Text     // text may be the zero value
}

// findKeys returns the first matching keys, newest first.
func (s searches) findKeys(ctx context.Context, limit int, source keySource) ([]trail.FoundKey, error) {
	var keys []string
	var row trail.FoundKey
	var dead bool
	var all fold[string, trail.FoundKey]
	at, key := source.rows.table.at, source.keys.Each(&keys)
	ofNewest := "argMax($1, " + string(at) + ")"
	outputs := []expr.Output{key, at.Max(&row.AtMicros), source.topic.To(&row.Topic).As(ofNewest)}
	if source.text.SQL != "" {
		outputs = append(outputs, source.text.To(&row.Text).As(ofNewest))
	}
	if source.how == trail.KeyRetried {
		outputs = append(outputs, inDeadTopic.To(&dead).As("max($1)"))
	}
	err := s.each(ctx, source.rows.best(limit, "max("+string(at)+") DESC, "+key.SQL), func() {
		for _, key := range keys {
			k := all.at(key, func() trail.FoundKey { return trail.FoundKey{Key: key, How: source.how} })
			if row.AtMicros > k.AtMicros {
				k.AtMicros, k.Topic, k.Text = row.AtMicros, row.Topic, row.Text
			}
			if dead {
				k.How = trail.KeyDead
			}
		}
	}, outputs...)
	slices.SortFunc(all.values, func(a, b trail.FoundKey) int {
		return cmp.Or(cmp.Compare(b.AtMicros, a.AtMicros), cmp.Compare(a.Key, b.Key))
	})
	return all.values[:min(len(all.values), limit)], err
}

// findSent is like findKeys for whole keys, which it looks up in the index.
func (s searches) findSent(ctx context.Context, q trail.FindQuery, keys []string) ([]trail.FoundKey, error) {
	places, err := s.placesOfKeys(ctx, keys, q.FromMicros, q.ToMicros)
	if err != nil {
		return nil, err
	}
	listed := expr.Predicate{SQL: "k IN " + expr.List(keys), Holds: func(key string) bool { return slices.Contains(keys, key) }}
	rows := messageRows.between(q.FromMicros, q.ToMicros, col.Keys.Any("hasAny($1, "+expr.Array(keys)+")", listed.Holds)).narrowed(places)
	return s.findKeys(ctx, q.Limit, keySource{how: trail.KeySent, rows: rows, keys: col.Keys.List().Filter(listed), topic: col.Topic})
}

// findTags returns the matching tags, the most frequent first.
func (s searches) findTags(ctx context.Context, q trail.FindQuery) ([]trail.FoundTag, error) {
	var tag trail.FoundTag
	var n int64
	counts := map[trail.FoundTag]int64{}
	tagged := messageRows.between(max(q.FromMicros, q.ToMicros-trail.TagsMicros), q.ToMicros, contains(col.Tag, q.Text))
	err := s.each(ctx, tagged.best(q.Limit, "count() DESC, tag, topic"), func() { counts[tag] += n },
		col.Tag.To(&tag.Tag), col.Topic.To(&tag.Topic), expr.Count(&n))
	all := slices.SortedFunc(maps.Keys(counts), func(a, b trail.FoundTag) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a.Tag, b.Tag), cmp.Compare(a.Topic, b.Topic))
	})
	return append([]trail.FoundTag{}, all[:min(len(all), q.Limit)]...), err
}

// A keyShape is what surrounds the only number in a key.
type keyShape struct{ prefix, suffix string }

func shapeOfKey(key string) (_ keyShape, ok bool) {
	const digits = "0123456789"
	start := strings.IndexAny(key, digits)
	if start < 0 {
		return keyShape{}, false
	}
	shape := keyShape{key[:start], strings.TrimLeft(key[start:], digits)}
	short := utf8.RuneCountInString(shape.prefix) <= maxAffixRunes && utf8.RuneCountInString(shape.suffix) <= maxAffixRunes
	return shape, short && !strings.ContainsAny(shape.suffix, digits)
}

// guessKeys builds candidate keys by inserting the search number into the patterns of recent keys.
func (s searches) guessKeys(ctx context.Context, q trail.FindQuery) ([]string, error) {
	var topic string
	var keys []string
	read, counts := map[string]int{}, map[keyShape]int{}
	rows := messageRows.between(q.ToMicros-shapesSpan.Microseconds(), q.ToMicros, expr.Not(col.Topic.HasPrefix("RMQ_SYS_")), hasKeys).streamed()
	rows.storedLimit = fmt.Sprint(keysOfTopic, " BY topic LIMIT ", maxShapeRows)
	err := s.each(ctx, rows, func() {
		for _, key := range keys[:min(len(keys), keysOfTopic-read[topic])] {
			read[topic]++
			if shape, ok := shapeOfKey(key); ok {
				counts[shape]++
			}
		}
	}, col.Topic.To(&topic), col.Keys.To(&keys))
	shapes := slices.SortedFunc(maps.Keys(counts), func(a, b keyShape) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a.prefix, b.prefix), cmp.Compare(a.suffix, b.suffix))
	})
	guessed := []string{}
	for _, shape := range shapes[:min(len(shapes), maxShapes)] {
		guessed = append(guessed, shape.prefix+q.Text+shape.suffix)
	}
	return guessed, err
}
