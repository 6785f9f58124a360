package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Details of events.
const (
	// DetailVersion is the SDK and its version of a consumer that joined, DetailOthers those of the members that were
	// there, when they have another one.
	DetailVersion = "version"
	DetailOthers  = "others"
	// DetailFrom and DetailTo are what was subscribed to before and since.
	DetailFrom = "from"
	DetailTo   = "to"
)

const (
	othersMax   = 3   // versions that are named
	subShownMax = 200 // bytes of an expression
)

func versionOf(id *Identity) string { return strings.TrimSpace(id.Language + " " + id.Version) }

// joined returns event fields with a new consumer's version, and with the versions of the others if they differ.
func (g *consumers) joined(c Conn, id *Identity) []any {
	own := versionOf(id)
	if own == "" {
		return nil
	}
	others := map[string]bool{}
	for k, m := range g.members {
		if v := versionOf(&m.id); k != c && v != "" && m.id.ClientID != id.ClientID && len(others) < othersMax {
			others[v] = true
		}
	}
	fields := []any{DetailVersion, own}
	if len(others) > 0 && !others[own] {
		fields = append(fields, DetailOthers, strings.Join(slices.Sorted(maps.Keys(others)), ", "))
	}
	return fields
}

// subscribes tells of subscriptions that are not what they were: of a member that goes on, its own; of one that has
// just joined, those that the group had last. Call it before m has its new ones.
func (g *consumers) subscribes(m *member, cl *client, d *ConsumerData, e *effects) {
	for _, s := range d.Subscriptions[:min(len(d.Subscriptions), subsPerGroup)] {
		before, known := g.told[s.Topic]
		if own, ok := m.subs[s.Topic]; ok {
			before, known = own.Expression, true
		}
		if known && before == s.Expression {
			continue
		}
		if g.told == nil {
			g.told = map[string]string{}
		}
		if _, there := g.told[s.Topic]; !there && len(g.told) >= subsPerGroup {
			continue
		}
		g.told[s.Topic] = s.Expression
		if !known {
			continue
		}
		e.record(&cl.id, journal.NewEvent(journal.SubscriptionChanged, DetailFrom, inspect.Cut(before, subShownMax),
			DetailTo, inspect.Cut(s.Expression, subShownMax)).About(s.Topic, d.Group))
	}
}
