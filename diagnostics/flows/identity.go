package flows

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxOccurrences limits the values in a census.
const maxOccurrences = 400_000

// A column is one field of a topic, or one family of its keys.
type column struct {
	topic, field string
	prefix       string // of the keys, if field is trail.KeyField
}

// A profile describes the sampled values of a column.
type profile struct {
	column
	stem                string
	isOrder, isParty    bool // by its name
	occurrences, values int
	// A visit is a value with one tag, and an occasion is a burst of its messages.
	visits, occasions int
	acrossTags        int              // values that have several tags
	withKeys          int              // occurrences in messages that have keys
	beside            map[*profile]int // how often a message has another value in another field
	isSmall           bool             // it has values that a young counter produces
	isShared          bool             // another step has its values
	keys              []string         // the sampled values, if they are keys
}

func (p *profile) isKey() bool { return p.field == trail.KeyField }

func (p *profile) reuse() float64 { return float64(p.occasions) / float64(max(p.visits, 1)) }

// isReused reports whether the values come back too often to identify cases. An order may have many updates.
func (p *profile) isReused() bool { return p.reuse() >= reusedFrom && !p.isOrder }

// mayIdentify reports whether the column can be part of an identity. Reused keys are left to the sample of keys.
func (p *profile) mayIdentify() bool {
	isConstant := 2*p.occurrences >= maxRepeats*p.visits
	return !isConstant && !(p.isKey() && p.isReused())
}

// conflictsWith reports whether messages have different values in both columns, which therefore identify different things.
func (p *profile) conflictsWith(other *profile) bool {
	switch {
	case p.topic != other.topic || p == other:
		return false
	case p.isKey() && other.isKey():
		return true
	case p.isKey():
		return float64(other.withKeys) >= keysBeside*float64(p.occurrences)
	case other.isKey():
		return other.conflictsWith(p)
	}
	return p.beside[other] > 0
}

// yieldsTo reports whether another column of the same messages identifies their case, while p names a user, a product or the like.
func (p *profile) yieldsTo(other *profile) bool {
	if p.isOrder || p.isKey() || other.isParty || !p.conflictsWith(other) {
		return false
	}
	if p.isParty {
		return other.isOrder || other.isShared
	}
	isCoarser := p.reuse() > moreReused*other.reuse() && p.occasions-p.visits >= minKeys
	return isCoarser && (other.isOrder || other.isShared && !endsWithAny(other.stem, eventWords))
}

func compareColumns(a, b *profile) int {
	return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.field, b.field), cmp.Compare(a.prefix, b.prefix))
}

type occurrence struct {
	*profile
	tag      string
	atMicros int64
	key      string // the value, if it is a key
}

// A census finds the columns that identify the same cases, from a sample of their values.
type census struct {
	hasher   *trail.IDHasher
	oneIn    map[string]uint64
	profiles map[column]*profile
	byValue  map[int64][]occurrence
	size     int
	scanned  map[string]bool // the topics whose keys have only the time of their minute's first message
}

func (c *census) profile(of column) *profile {
	if c.profiles[of] == nil {
		p := &profile{column: of, stem: stemOf(of.field), beside: map[*profile]int{}}
		p.isOrder = !p.isKey() && businessid.IsOrderLike(of.field)
		p.isParty = !p.isOrder && endsWithAny(p.stem, partyWords)
		c.profiles[of] = p
	}
	return c.profiles[of]
}

// add records a value if it is sampled and the limits permit, and reports whether it has done so.
func (c *census) add(m *trail.Message, p *profile, hash int64, key string) bool {
	if !isSampled(hash, c.oneIn[m.Topic]) || c.size == maxOccurrences || len(c.byValue[hash]) == 4*maxRepeats {
		return false
	}
	c.byValue[hash] = append(c.byValue[hash], occurrence{p, m.Tag, m.AppendedMicros, key})
	c.size++
	p.occurrences++
	return true
}

func isSampled(hash int64, oneIn uint64) bool { return uint64(hash)%max(oneIn, 1) == 0 }

// addIDs records the business IDs of a message.
func (c *census) addIDs(m *trail.Message) {
	own := make([]*profile, len(m.IDs.Fields))
	for i, field := range m.IDs.Fields {
		own[i] = c.profile(column{topic: m.Topic, field: field})
	}
	for i, p := range own {
		if repeatsASingleField(&m.IDs, i) || !c.add(m, p, m.IDs.Hashes[i], "") {
			continue
		}
		p.withKeys += order(len(m.Keys) > 0)
		for j, other := range own {
			if other != p && m.IDs.Hashes[j] != m.IDs.Hashes[i] {
				p.beside[other]++
				other.beside[p]++
			}
		}
	}
}

// repeatsASingleField reports whether an ID is in a list, such as the parts of a delimited body, and also in a field of its own. That
// field is the better one to follow, because the list may hold values of other kinds.
func repeatsASingleField(ids *trail.IDSet, i int) bool {
	if !businessid.InList(ids.Fields[i]) {
		return false
	}
	for j, field := range ids.Fields {
		if ids.Hashes[j] == ids.Hashes[i] && !businessid.InList(field) {
			return true
		}
	}
	return false
}

// addKeys records the keys of a message.
func (c *census) addKeys(m *trail.Message, familyOf func(string) family) {
	for _, key := range m.Keys {
		if hash := c.hasher.Hash(key); isSampled(hash, c.oneIn[m.Topic]) {
			if p := c.profile(column{m.Topic, trail.KeyField, familyOf(key).prefix}); c.add(m, p, hash, key) {
				p.keys = append(p.keys, key)
			}
		}
	}
}

// countValues sets the totals of the columns.
func (c *census) countValues() {
	for _, p := range c.profiles {
		p.values, p.visits, p.acrossTags, p.occasions = 0, 0, 0, 0
	}
	for _, all := range c.byValue {
		slices.SortFunc(all, func(a, b occurrence) int {
			return cmp.Or(compareColumns(a.profile, b.profile), cmp.Compare(a.tag, b.tag), cmp.Compare(a.atMicros, b.atMicros))
		})
		var last occurrence
		for _, o := range all {
			isNewValue := o.profile != last.profile
			isNewVisit := isNewValue || o.tag != last.tag
			o.values += order(isNewValue)
			o.visits += order(isNewVisit)
			o.acrossTags += order(isNewVisit && !isNewValue)
			o.occasions += order(isNewVisit || o.atMicros-last.atMicros > sameOccasion.Microseconds())
			last = o
		}
	}
}

// markSmallNumbers finds the columns whose values may be equal by chance. Two counters overlap only while both are near the round
// number at which they started. The values are hashed, so this tries such numbers, with steps that grow with the distance.
func (c *census) markSmallNumbers() {
	for _, start := range []int64{0, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10} {
		for distance := int64(1); distance < youngCounter; distance += 1 + distance/counterProbes {
			for _, o := range c.byValue[c.hasher.Hash(strconv.FormatInt(start+distance, 10))] {
				o.isSmall = true
			}
		}
	}
}

// An overlap is two columns that share values. They are the same column if its values pass from one tag to another.
type overlap struct {
	a, b   *profile
	shared int
}

func (o overlap) hasAnID() bool { return !o.a.isKey() || !o.b.isKey() }

// Values of overlap.doubt.
const (
	namesAgree = iota
	namesSayNothing
	namesDiffer
)

func (o overlap) doubt() int {
	switch {
	case o.a == o.b || o.a.isKey() && o.b.isKey() || namedAlike(o.a.stem, o.b.stem):
		return namesAgree
	case isNeutral(o.a.stem) || isNeutral(o.b.stem):
		return namesSayNothing
	}
	return namesDiffer
}

// overlaps returns the columns that share enough values. countValues must have run.
func (c *census) overlaps() (all []overlap) {
	for _, p := range c.profiles {
		if p.mayIdentify() && p.acrossTags >= minKeys { // the steps are tags of one topic
			all = append(all, overlap{p, p, p.acrossTags})
		}
	}
	for both, n := range c.countShared() {
		o := overlap{both[0], both[1], n}
		if (c.isSubstantial(o) || o.isRareBranch()) && !o.a.conflictsWith(o.b) {
			all = append(all, o)
		}
	}
	return all
}

// countShared returns the number of sampled values that each pair of columns has in common.
func (c *census) countShared() map[[2]*profile]int {
	shared := map[[2]*profile]int{}
	var columns []*profile
	for _, occurrences := range c.byValue {
		columns = columns[:0]
		for _, o := range occurrences { // countValues has sorted them by column, so each pair always has the same order
			isNew := len(columns) == 0 || columns[len(columns)-1] != o.profile
			if isNew && o.mayIdentify() {
				columns = append(columns, o.profile)
			}
		}
		if len(columns) > maxColumnsOfValue {
			continue
		}
		for i, a := range columns {
			for _, b := range columns[i+1:] {
				shared[[2]*profile{a, b}]++
			}
		}
	}
	return shared
}

// isSubstantial reports whether two columns share a fair part of the smaller one. Their topics may be sampled at different rates.
// The rates are powers of two, so the sparser sample is a subset of the other, and the shared values were sampled at its rate.
func (c *census) isSubstantial(o overlap) bool {
	rateA, rateB := int(c.oneIn[o.a.topic]), int(c.oneIn[o.b.topic])
	smaller := min(o.a.values*rateA, o.b.values*rateB)
	shared := o.shared * max(rateA, rateB)
	return o.shared >= minKeys && 100*shared >= minSharedPercentage*smaller
}

// isRareBranch reports whether every sampled value of one column is in the other. That finds a step that few cases take, such as a
// refund, even if it has fewer than minKeys values.
func (o overlap) isRareBranch() bool {
	mayBeConstantKey := o.shared == 1 && !o.hasAnID()
	return o.shared == min(o.a.values, o.b.values) && !mayBeConstantKey
}

// credible returns the overlaps that are unlikely to be chance, the most credible first.
func (c *census) credible(all []overlap) []overlap {
	c.markSmallNumbers()
	all = slices.DeleteFunc(all, func(o overlap) bool {
		return (o.a.isSmall || o.b.isSmall) && (o.doubt() == namesDiffer || o.doubt() == namesSayNothing && o.shared < minKeys)
	})
	slices.SortFunc(all, func(x, y overlap) int {
		return cmp.Or(x.doubt()-y.doubt(), y.shared-x.shared, compareColumns(x.a, y.a), compareColumns(x.b, y.b))
	})
	return all
}

// mayHaveCases reports whether any business ID is worth comparing with all keys. The ID of a user or a product is not, unless
// several steps have it.
func (c *census) mayHaveCases() bool {
	for _, p := range c.profiles {
		if !p.isParty && p.mayIdentify() {
			return true
		}
	}
	return slices.ContainsFunc(c.overlaps(), func(o overlap) bool { return o.shared >= minKeys })
}

// An identity is a set of columns that identify the same cases, such as orderSn in one topic and the key in another.
type identity struct {
	columns []*profile
	shared  int // the most values that two of them share
	// needsEvidence is set if the columns may identify something other than a case, so that only a consumer can prove a link.
	needsEvidence bool
}

func (id *identity) has(test func(*profile) bool) bool { return slices.ContainsFunc(id.columns, test) }

func (id *identity) isOrder() bool { return id.has(func(p *profile) bool { return p.isOrder }) }

func (id *identity) isSmall() bool { return id.has(func(p *profile) bool { return p.isSmall }) }

func (id *identity) onlyKeys() bool { return !id.has(func(p *profile) bool { return !p.isKey() }) }

// in returns the identity's fields in a topic, and the prefix of its keys there.
func (id *identity) in(topic string) (fields []string, prefix string) {
	for _, p := range id.columns {
		if p.topic == topic {
			fields, prefix = append(fields, p.field), cmp.Or(prefix, p.prefix)
		}
	}
	return fields, prefix
}

// covers reports whether id is in nearly all of the messages that have other.
func (id *identity) covers(other *identity) bool {
	return !other.has(func(p *profile) bool {
		return !id.has(func(own *profile) bool {
			return own.topic == p.topic && (!own.isKey() || float64(p.withKeys) >= mostly*float64(p.occurrences))
		})
	})
}

// compareIdentities puts the one that is more likely to identify orders first.
func compareIdentities(a, b *identity) int {
	isEvent := func(id *identity) int {
		return order(!id.has(func(p *profile) bool { return !endsWithAny(p.stem, eventWords) }))
	}
	spread := func(id *identity) int {
		return len(slices.CompactFunc(slices.Clone(id.columns), func(a, b *profile) bool { return a.topic == b.topic }))
	}
	repeats := func(id *identity) int { return reuseSteps * id.columns[0].occurrences / id.columns[0].visits }
	return cmp.Or(order(a.needsEvidence)-order(b.needsEvidence), isEvent(a)-isEvent(b), spread(b)-spread(a), order(b.isOrder())-order(a.isOrder()),
		repeats(a)-repeats(b), compareColumns(a.columns[0], b.columns[0]))
}

// withoutParties removes the overlaps of columns that identify a user, a product or the like.
func (c *census) withoutParties(all []overlap) []overlap {
	inTopic := map[string][]*profile{}
	for _, p := range c.profiles {
		inTopic[p.topic] = append(inTopic[p.topic], p)
	}
	yields := map[*profile]bool{}
	for _, o := range all {
		if o.shared >= minKeys {
			o.a.isShared, o.b.isShared = true, true
		}
		yields[o.a], yields[o.b] = false, false
	}
	for p := range yields {
		yields[p] = slices.ContainsFunc(inTopic[p.topic], p.yieldsTo)
	}
	return slices.DeleteFunc(all, func(o overlap) bool { return yields[o.a] || yields[o.b] })
}

// isRenamed reports whether two identities are one whose fields have been renamed in every step: they have the same topics, similar
// names in each, and no message in common.
func (id *identity) isRenamed(other *identity) bool {
	fits := func(a, b *identity) bool {
		return !a.has(func(p *profile) bool {
			isAlike := func(q *profile) bool { return q.topic == p.topic && namedAlike(p.stem, q.stem) }
			return !b.has(isAlike) || b.has(p.conflictsWith)
		})
	}
	return fits(id, other) && fits(other, id)
}

// joinRenamed merges the identities that differ only by a rename, and sorts the columns of each.
func joinRenamed(all []*identity) (joined []*identity) {
	for _, id := range all {
		slices.SortFunc(id.columns, compareColumns)
	}
	slices.SortFunc(all, func(a, b *identity) int { return compareColumns(a.columns[0], b.columns[0]) })
	for _, id := range all {
		i := slices.IndexFunc(joined, id.isRenamed)
		if i < 0 {
			joined = append(joined, id)
			continue
		}
		joined[i].columns = slices.SortedFunc(slices.Values(append(joined[i].columns, id.columns...)), compareColumns)
	}
	return joined
}

// identities returns the identities that keys alone cannot follow, the best first.
func (c *census) identities() []*identity {
	overlaps := c.overlaps()
	if !slices.ContainsFunc(overlaps, overlap.hasAnID) {
		return nil
	}
	identityOf := map[*profile]*identity{}
	for _, o := range c.withoutParties(c.credible(overlaps)) {
		a := cmp.Or(identityOf[o.a], &identity{columns: []*profile{o.a}})
		identityOf[o.a] = a
		b := cmp.Or(identityOf[o.b], &identity{columns: []*profile{o.b}})
		if a != b {
			if a.has(func(p *profile) bool { return b.has(p.conflictsWith) }) {
				continue
			}
			a.columns = append(a.columns, b.columns...)
			for _, p := range b.columns {
				identityOf[p] = a
			}
		}
		a.shared = max(a.shared, b.shared, o.shared)
	}
	distinct := map[*identity]bool{}
	for _, id := range identityOf {
		if id.shared >= minKeys {
			distinct[id] = true
		}
	}
	all := joinRenamed(slices.Collect(maps.Keys(distinct)))
	var useful []*identity
	for _, id := range all {
		keysSuffice := slices.ContainsFunc(all, func(keys *identity) bool { return keys.onlyKeys() && !keys.isSmall() && keys.covers(id) })
		if id.onlyKeys() || keysSuffice {
			continue
		}
		id.needsEvidence = !id.isOrder() && id.has(func(p *profile) bool {
			return p.isParty || p.isReused() || slices.ContainsFunc(slices.Collect(maps.Keys(p.beside)), func(other *profile) bool { return other.isOrder && other.isShared })
		})
		useful = append(useful, id)
	}
	slices.SortFunc(useful, compareIdentities)
	return useful
}
