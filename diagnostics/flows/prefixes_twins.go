package flows

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Two values are twins if they are in different steps, and have the same stem but different prefixes. This file counts the twins in a
// census, and decides which changes of prefix they suggest.

// maxTwins limits the twins of one census.
const maxTwins = 500_000

// A sighting is the first occurrence of a value in a column and tag.
type sighting struct {
	occurrence
	hash int64
}

func (a *sighting) inStepOf(b *sighting) bool { return a.topic == b.topic && a.tag == b.tag }

// explainsBetter reports whether o is more likely than another case of its step to have led to a later sighting. PAY_US-123 follows
// US-123 rather than EU-123. If the text does not show that, it follows the last one before it.
func (o *sighting) explainsBetter(other, later *sighting) bool {
	if o.profile != other.profile || o.tag != other.tag || o.hash == other.hash {
		return false
	}
	contains := func(s *sighting) bool {
		return s.isKey() && later.isKey() && (strings.HasSuffix(later.key, s.key) || strings.HasSuffix(s.key, later.key))
	}
	if contains(o) != contains(other) {
		return contains(o)
	}
	return other.atMicros < o.atMicros && o.atMicros <= later.atMicros
}

// A twinKind is the twins that differ in the same way.
type twinKind struct {
	from, to *profile
	trail.PrefixChange
}

// A twinTally counts the twins of one kind.
type twinTally struct {
	ordered [][2]*sighting // the twins whose times fit the direction of the change
	all     int
	prompt  int // those of the ordered twins that are within maxCounterDelay
	// redundant counts the ordered twins whose steps also share a value with that stem, so that they are linked without the change.
	redundant int
}

// isRedundant reports whether the steps are linked without the change, as when a key has a prefix and the body has the plain ID.
func (t *twinTally) isRedundant() bool {
	return t.redundant > 0 && len(t.ordered)-t.redundant < minKeys
}

type twinSearch struct {
	*census
	tallies map[twinKind]*twinTally
	size    int
}

func searchTwins(c *census) *twinSearch {
	t := &twinSearch{census: c, tallies: map[twinKind]*twinTally{}}
	c.countValues()
	firstOfStem, others := make(map[int64]int64, len(c.byValue)), map[int64][]int64{}
	for hash := range c.byValue {
		if first := firstOfStem[hash&trail.StemMask]; first != 0 {
			others[first] = append(others[first], hash)
		} else {
			firstOfStem[hash&trail.StemMask] = hash
		}
	}
	for first, hashes := range others {
		if all := c.sightingsOf(append(hashes, first)); len(all) <= maxColumnsOfValue && t.size < maxTwins {
			t.addTwins(all)
		}
	}
	return t
}

func (c *census) sightingsOf(hashes []int64) (all []*sighting) {
	for _, hash := range hashes {
		var last occurrence
		for _, o := range c.byValue[hash] { // countValues has sorted them
			if o.profile != last.profile || o.tag != last.tag {
				all = append(all, &sighting{o, hash})
			}
			last = o
		}
	}
	return all
}

// slack returns by how much the time between two sightings may be wrong.
func (c *census) slack(a, b *sighting) int64 {
	if a.isKey() && c.scanned[a.topic] || b.isKey() && c.scanned[b.topic] {
		return time.Minute.Microseconds()
	}
	return 0
}

// addTwins pairs the sightings of one stem.
func (t *twinSearch) addTwins(all []*sighting) {
	for _, a := range all {
		var inStep, inMessage []int64 // the forms that a's step and a's message have
		for _, o := range all {
			if !o.inStepOf(a) {
				continue
			}
			inStep = append(inStep, o.hash)
			if o == a || o.profile != a.profile && max(o.atMicros-a.atMicros, a.atMicros-o.atMicros) <= t.slack(a, o) {
				inMessage = append(inMessage, o.hash)
			}
		}
		for _, b := range all {
			isOtherCase := slices.Contains(inStep, b.hash) && !slices.Contains(inMessage, b.hash) // as with EU-123 and US-123
			if a.hash == b.hash || a.inStepOf(b) || isOtherCase || slices.ContainsFunc(all, func(o *sighting) bool { return o.explainsBetter(a, b) }) {
				continue
			}
			t.add(a, b, slices.ContainsFunc(all, func(o *sighting) bool { return o.inStepOf(b) && slices.Contains(inMessage, o.hash) }))
		}
	}
}

func (t *twinSearch) add(a, b *sighting, isRedundant bool) {
	kind := twinKind{a.profile, b.profile, changeOf(a, b)}
	if t.tallies[kind] == nil {
		t.tallies[kind] = &twinTally{}
	}
	tally, delay, slack := t.tallies[kind], b.atMicros-a.atMicros, t.slack(a, b)
	tally.all++
	t.size++
	if delay >= -slack {
		tally.ordered = append(tally.ordered, [2]*sighting{a, b})
		tally.prompt += order(delay <= maxCounterDelay.Microseconds()+slack)
		tally.redundant += order(isRedundant)
	}
}

// changeOf returns the change from one form to another. Between keys, it leaves out the end that they share.
func changeOf(a, b *sighting) trail.PrefixChange {
	if !a.isKey() || !b.isKey() {
		return trail.PrefixChange{Shift: a.hash ^ b.hash}
	}
	i, j := len(a.key), len(b.key)
	for i > 0 && j > 0 && a.key[i-1] == b.key[j-1] {
		i, j = i-1, j-1
	}
	if i == 0 || j == 0 {
		return trail.PrefixChange{From: a.key[:i], To: b.key[:j]}
	}
	// Complete the words, so that order-1 and transfer-1 do not yield "ord" and "transf".
	rest, end := a.key[i:len(a.key)-min(len(trail.StemOf(a.key)), len(a.key)-i)], 0
	for end < len(rest) && !utf8.RuneStart(rest[end]) {
		end++
	}
	if separator := strings.IndexFunc(rest[end:], func(r rune) bool { return !unicode.IsLetter(r) }); separator >= 0 && rest[end+separator] < utf8.RuneSelf {
		end += separator + 1
	}
	return trail.PrefixChange{From: a.key[:i+end], To: b.key[:j+end]}
}

// suggestions returns the changes that are worth examining, the most frequent first.
func (t *twinSearch) suggestions() (all []*change) {
	type columns [2]column
	explained, counts := map[*sighting]bool{}, map[columns]int{}
	for kind, tally := range t.tallies {
		if c := t.suggestion(kind, tally); c != nil {
			all = append(all, c)
			counts[columns{c.from, c.to}] += len(c.twins)
			for _, twin := range c.twins {
				explained[twin[1]] = true
			}
		}
	}
	// Where a business ID has random letters before its number, those count as a part of its prefix. The difference between the
	// hashes then varies, and most IDs would seem to have stopped.
	irregular := map[columns]int{}
	for kind, tally := range t.tallies {
		for _, twin := range tally.ordered {
			irregular[columns{kind.from.column, kind.to.column}] += order(kind.Shift != 0 && tally.all < minKeys && !explained[twin[1]])
		}
	}
	all = slices.DeleteFunc(all, func(c *change) bool {
		both := columns{c.from, c.to}
		return irregular[both] >= max(minKeys, counts[both]/irregularOneIn)
	})
	slices.SortFunc(all, func(a, b *change) int {
		return cmp.Or(len(b.twins)-len(a.twins), compareColumns(t.profiles[a.from], t.profiles[b.from]), compareColumns(t.profiles[a.to], t.profiles[b.to]),
			cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Shift, b.Shift))
	})
	return all
}

// suggestion returns the change that some twins suggest, or nil if they are too few, in the wrong order or about different things.
func (t *twinSearch) suggestion(kind twinKind, tally *twinTally) *change {
	twins := tally.ordered
	oneIn := max(t.oneIn[kind.from.topic], t.oneIn[kind.to.topic], 1)
	isRareBranch := len(twins) == kind.to.values
	if len(twins) < minKeys && !isRareBranch || float64(len(twins)) < mostly*float64(tally.all) || tally.isRedundant() {
		return nil
	}
	c := &change{changeBetween: kind.between(), twins: twins}
	var stems []string
	for _, twin := range twins {
		if key := cmp.Or(twin[0].key, twin[1].key); key != "" {
			stems = append(stems, trail.StemOf(key))
		}
	}
	c.isProven = areDistinctive(stems, oneIn) || len(twins) >= minKeys && quotesKey(twins[0][0].key, twins[0][1].key)
	looksUnrelated := 2*tally.prompt < len(twins) || redundantOneIn*tally.redundant > len(twins) || partyOf(twins[0][0]) != partyOf(twins[0][1])
	if !c.isProven && looksUnrelated {
		return nil
	}
	return c
}

func (k twinKind) between() changeBetween {
	return changeBetween{k.from.column, k.to.column, k.PrefixChange}
}

// quotesKey reports whether one key is another after a colon or a slash, and with its own prefix, as refund:SO2027 is. That is as good as
// an equal key.
func quotesKey(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return prefixOfKey(a) != "" && (strings.HasSuffix(b, ":"+a) || strings.HasSuffix(b, "/"+a))
}

// prefixOfKey returns the text before a key's stem.
func prefixOfKey(key string) string { return strings.TrimSuffix(key, trail.StemOf(key)) }

// partyOf returns the word for a user, a product or the like that a sighting's field or prefix has, or "".
func partyOf(s *sighting) string { return partyIn(cmp.Or(s.stem, businessid.Fold(prefixOfKey(s.key)))) }

func partyIn(folded string) string {
	i := slices.IndexFunc(partyWords, func(word string) bool { return strings.HasSuffix(strings.TrimRight(folded, ":/#."), word) })
	if i < 0 {
		return ""
	}
	return partyWords[i]
}

// areDistinctive reports whether two steps cannot have some stems in common by chance, because they are long, and far apart if they are
// numbers. The length alone does not suffice: two counters may both start with the date.
func areDistinctive(stems []string, oneIn uint64) bool {
	var numbers []int64
	long := 0
	for _, stem := range stems {
		long += order(len(stem) >= distinctiveLength)
		if n, ok := countIn(stem); ok {
			numbers = append(numbers, n)
		}
	}
	if len(stems) < minKeys || float64(long) < mostly*float64(len(stems)) {
		return false
	}
	slices.Sort(numbers)
	near := 0
	for i := 1; i < len(numbers); i++ {
		near += order(numbers[i]-numbers[i-1] < distinctiveGap*int64(oneIn))
	}
	return 2*near < len(stems)
}

// countIn returns the number that the last digits of a stem form.
func countIn(stem string) (n int64, ok bool) {
	const limit = 1e17
	for _, c := range []byte(stem) {
		if '0' <= c && c <= '9' {
			n, ok = n%limit*10+int64(c-'0'), true
		}
	}
	return n, ok
}
