package compare

import (
	"cmp"
	"math"
	"slices"
)

// A Fact is a message with its known attributes.
type Fact struct {
	ID         string
	Attributes []Attribute
}

// An Attribute is a name and a value. Some names, such as Key, can occur several times in a Fact.
type Attribute struct{ Name, Value string }

// An Outcome classifies a Result.
type Outcome string

// Outcomes.
const (
	Different Outcome = "different"
	Alike     Outcome = "alike"   // no value is more frequent among the chosen messages
	TooFew    Outcome = "too-few" // there are too few messages to compare
)

// Limits.
const (
	MinMessages = 50 // on both sides together
	MinChosen   = 3
	maxFindings = 12
	maxValues   = 3 // findings per attribute
	maxExamples = 5
	minBits     = 0.1  // lowest score that is reported
	confidence  = 0.99 // probability that no finding is due to chance
)

// A Result is the outcome of a comparison, with the attribute values that set the chosen messages apart.
type Result struct {
	// Outcome is different, alike or too-few.
	Outcome Outcome `json:"outcome"`
	// Chosen is the number of chosen messages that were compared.
	Chosen int `json:"chosen"`
	// Others is the number of messages that they were compared with.
	Others int `json:"others"`
	// Findings lists the values that differ, highest score first.
	Findings []Finding `json:"findings"`
}

// A Finding is an attribute value that is more frequent among the chosen messages than among the others.
type Finding struct {
	// Attribute is the attribute's name, such as tag, client, property:region or body:customer.country.
	Attribute string `json:"attribute"`
	// Value is the attribute's value. It is empty if the messages lack the attribute.
	Value string `json:"value"`
	// Chosen is the number of chosen messages with this value.
	Chosen int `json:"chosen"`
	// ChosenOf is the number of chosen messages for which the attribute is known.
	ChosenOf int `json:"chosenOf"`
	// Others is the number of other messages with this value.
	Others int `json:"others"`
	// OthersOf is the number of other messages for which the attribute is known.
	OthersOf int `json:"othersOf"`
	// Bits is the score: a lower bound on how much information the value carries about the chosen messages.
	Bits float64 `json:"bits"`
	// Examples lists the IDs of a few chosen messages with this value.
	Examples []string `json:"examples"`
}

// A side holds the counts of one side of a comparison.
type side struct {
	known  map[string]int // number of facts with each attribute name
	having map[Attribute]int
}

func count(facts []Fact) side {
	s := side{map[string]int{}, map[Attribute]int{}}
	for i := range facts {
		list := facts[i].Attributes
		for j, a := range list {
			if slices.Contains(list[:j], a) {
				continue
			}
			s.having[a]++
			if !slices.ContainsFunc(list[:j], func(b Attribute) bool { return b.Name == a.Name }) {
				s.known[a.Name]++
			}
		}
	}
	return s
}

// Rank returns the attribute values that are significantly more frequent among the chosen messages than among the
// others, highest score first.
func Rank(chosen, others []Fact) Result {
	a := Result{Outcome: Alike, Chosen: len(chosen), Others: len(others), Findings: []Finding{}}
	if len(chosen) < MinChosen || len(others) == 0 || len(chosen)+len(others) < MinMessages {
		a.Outcome = TooFew
		return a
	}
	in, out := count(chosen), count(others)
	z := zScore(len(in.having))
	for v, n := range in.having {
		f := Finding{Attribute: v.Name, Value: v.Value, Chosen: n, ChosenOf: in.known[v.Name], Others: out.having[v],
			OthersOf: out.known[v.Name]}
		if f.OthersOf == 0 {
			continue
		}
		f.Bits = score(&f, z)
		if f.Bits >= minBits {
			a.Findings = append(a.Findings, f)
		}
	}
	slices.SortFunc(a.Findings, func(x, y Finding) int {
		return cmp.Or(cmp.Compare(y.Bits, x.Bits), cmp.Compare(attributeRank(x.Attribute), attributeRank(y.Attribute)),
			cmp.Compare(x.Attribute, y.Attribute), cmp.Compare(x.Value, y.Value))
	})
	a.Findings = limitFindings(a.Findings)
	if len(a.Findings) > 0 {
		a.Outcome = Different
	}
	for i := range a.Findings {
		a.Findings[i].Examples = examples(chosen, &a.Findings[i])
	}
	return a
}

// attributeRank breaks ties in favor of the attribute that is more useful to a person, such as a group before its only
// client. User properties and body fields come first.
func attributeRank(attribute string) int {
	return slices.Index([]string{Tag, Key, Topic, Group, ClientVersion, Client, ProducerGroup, ProducerVersion,
		Producer, ClientHost, ProducerHost, Queue, Broker, BodyFormat, Size, Attempts, Type, Time}, attribute)
}

// limitFindings keeps the best values of each attribute, up to a total of maxFindings.
func limitFindings(all []Finding) []Finding {
	seen := map[string]int{}
	all = slices.DeleteFunc(all, func(f Finding) bool {
		seen[f.Attribute]++
		return seen[f.Attribute] > maxValues
	})
	return all[:min(len(all), maxFindings)]
}

func examples(facts []Fact, f *Finding) []string {
	ids := []string{}
	for i := range facts {
		if len(ids) < maxExamples && facts[i].has(f) {
			ids = append(ids, facts[i].ID)
		}
	}
	return ids
}

func (f *Fact) has(v *Finding) bool {
	return slices.Contains(f.Attributes, Attribute{v.Attribute, v.Value})
}

// score returns the score that the package comment describes, or 0 if the two intervals overlap.
func score(f *Finding, z float64) float64 {
	low, _ := wilson(f.Chosen, f.ChosenOf, z)
	_, high := wilson(f.Others, f.OthersOf, z)
	if low <= high {
		return 0
	}
	return low * math.Log2(low/high)
}

// wilson returns the Wilson score interval for k successes in n trials.
func wilson(k, n int, z float64) (low, high float64) {
	size, p := float64(n), float64(k)/float64(n)
	middle := p + z*z/(2*size)
	spread := z * math.Sqrt(p*(1-p)/size+z*z/(4*size*size))
	whole := 1 + z*z/size
	return max(0, (middle-spread)/whole), min(1, (middle+spread)/whole)
}

// zScore returns the z-score needed for the required confidence when this many values are compared.
func zScore(values int) float64 {
	return math.Sqrt2 * math.Erfinv(1-(1-confidence)/float64(max(values, 1)))
}
