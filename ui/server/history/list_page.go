package history

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// listQuery has the parameters that the lists of topics and consumer groups share.
type listQuery struct {
	Text string `query:"q" doc:"Filter by text in the name, team, description, message type or model, or a related topic or consumer group. Case is ignored."`
	Name string `query:"name" doc:"Filter by exact name."`
	Like string `query:"like" doc:"Filter by similarity to a name that may be mistyped."`
	call.ByTeam
	System string      `query:"system" oneOf:"0,1" doc:"Set to 0 to leave out system topics and groups."`
	Right  string      `query:"right" oneOf:"read,send,update,alerts,delete" doc:"Filter by a right that a team user has: %s."`
	Order  string      `query:"order" oneOf:"asc,desc" doc:"Direction of sort: %s. Default: asc."`
	Offset call.Number `query:"offset" doc:"Number of entries to skip. An offset past the end selects the last page."`
	Limit  call.Number `query:"limit" doc:"Maximum number of entries. Default: all."`
}

// A listing describes how to filter and sort topics or consumer groups.
type listing[T any] struct {
	kind    string
	meter   *cached.Meter
	facts   func(*T) facts
	related func(*T) []string // further names that q searches
	states  map[string]func(*T) bool
	columns map[string]func(*T) sortKey // except name, team, description and rate
}

type facts struct {
	name     string
	system   bool
	messages int64 // adds to ListPage.Messages
	counter  int64 // the total from which the rate is derived
}

type sortKey struct {
	number float64
	text   string
	then   int64 // orders the entries that are otherwise equal
}

func byNumber[N int | int32 | int64](n N) sortKey { return sortKey{number: float64(n)} }

// A row is an entry that passes all filters.
type row[T any] struct {
	entry *T
	name  string
	rate  *float64
	key   sortKey
}

// page returns the entries that a request selects, in order. state and column may be empty.
func (l *listing[T]) page(c *call.Call, all []T, in *listQuery, state, column string) ([]*row[T], *api.ListPage) {
	owners, now, text := c.Registry.Current(), time.Now(), strings.ToLower(strings.TrimSpace(in.Text))
	page := &api.ListPage{States: map[string]int{}}
	for name := range l.states {
		page.States[name] = 0
	}
	var rows []*row[T]
	for i := range all {
		entry := &all[i]
		f := l.facts(entry)
		if f.system && in.System == "0" || in.Name != "" && f.name != in.Name || !in.Selects(owners, l.kind, f.name) ||
			!hasRight(c, in.Right, l.kind, f.name) {
			continue
		}
		page.Total++
		page.Messages += f.messages
		for name, isIn := range l.states {
			if isIn(entry) {
				page.States[name]++
			}
		}
		rate := l.meter.Read(f.name, f.counter, now)
		match := l.match(owners, entry, f.name, text) * similarity(in.Like, f.name)
		if match == 0 || state != "" && !l.states[state](entry) {
			continue
		}
		if _, ofGroup := message.OwnerOf(f.name); !f.system && !ofGroup {
			page.Editable++
		}
		r := &row[T]{entry, f.name, rate, sortKey{number: -match}}
		if column != "" {
			r.key = l.key(owners, r, column)
		}
		rows = append(rows, r)
	}
	direction := 1
	if column != "" && in.Order == "desc" {
		direction = -1
	}
	slices.SortFunc(rows, func(a, b *row[T]) int {
		return cmp.Or(direction*cmp.Or(cmp.Compare(a.key.number, b.key.number), strings.Compare(a.key.text, b.key.text),
			cmp.Compare(a.key.then, b.key.then)), strings.Compare(a.name, b.name))
	})
	n := int64(len(rows))
	offset, limit := min(in.Offset.Or(0), n), min(in.Limit.Or(n), n)
	if offset == n && limit > 0 { // the list has shrunk since the client chose the page
		offset = (n - 1) / limit * limit
	}
	page.Offset, page.Matching = int(offset), len(rows)
	return rows[offset:min(offset+limit, n)], page
}

func (l *listing[T]) key(owners *registry.State, r *row[T], column string) sortKey {
	switch column {
	case "name":
		return sortKey{text: r.name}
	case "team":
		return sortKey{text: call.Owner(owners, l.kind, r.name)}
	case "description":
		return sortKey{text: owners.Info(sources.RegistryKinds[l.kind], r.name).Description}
	case "rate":
		if r.rate == nil {
			return sortKey{number: math.SmallestNonzeroFloat64} // it has had messages, so it ranks above those that have not
		}
		return sortKey{number: *r.rate}
	}
	return l.columns[column](r.entry)
}

// match rates how well an entry matches a lowercase text. It returns 0 if it does not.
func (l *listing[T]) match(owners *registry.State, entry *T, name, text string) float64 {
	if text == "" {
		return 1
	}
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), text) }
	switch lower := strings.ToLower(name); {
	case lower == text:
		return 4
	case strings.HasPrefix(lower, text):
		return 3
	case has(lower):
		return 2
	case slices.ContainsFunc(l.related(entry), has) || has(call.Owner(owners, l.kind, name)) ||
		has(owners.Info(sources.RegistryKinds[l.kind], name).Description):
		return 1
	}
	return 0
}

// similarity rates how likely it is that typed was meant to be name: they differ only in case and punctuation, one
// contains the other, or they share a prefix of at least half their length. It returns 0 otherwise, and 1 if typed is empty.
func similarity(typed, name string) float64 {
	if typed == "" {
		return 1
	}
	typed, name = strings.ToLower(typed), strings.ToLower(name)
	switch plain := withoutPunctuation(typed); {
	case typed == name || plain != "" && plain == withoutPunctuation(name):
		return 1
	case strings.Contains(name, typed) || len(name) > 2 && strings.Contains(typed, name):
		return 0.9
	}
	same := 0
	for same < min(len(typed), len(name)) && typed[same] == name[same] {
		same++
	}
	if share := float64(same) / float64(max(len(typed), len(name))); share >= 0.5 {
		return share
	}
	return 0
}

func withoutPunctuation(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) {
			return r
		}
		return -1
	}, s)
}

// hasRight reports whether the user has the named right. It is true if right is empty or the user is not a team user.
func hasRight(c *call.Call, right, kind, name string) bool {
	if right == "" || c.Team == nil {
		return true
	}
	r := c.Team.Describe(kind, name)
	return map[string]bool{"read": r.Read, "send": r.Send, "update": r.Update, "alerts": r.Alerts, "delete": r.Delete}[right]
}
