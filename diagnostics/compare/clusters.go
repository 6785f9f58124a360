package compare

import (
	"cmp"
	"slices"
)

// A Cluster is a subset of the chosen messages with a common attribute value.
type Cluster struct {
	Shares  []Finding // the defining value, then the values that nearly all members share
	Members []int     // indexes into the chosen facts, ascending
}

// Limits on clusters.
const (
	MaxClusters = 8
	nearlyAll   = 0.9 // share of a cluster that must have a value for it to be listed
	// A value that half of the other messages have too does not define a cluster, because it would be mistaken for a
	// cause.
	minClusterBits = 1.0 // lowest score of a value that defines a cluster
	maxShares      = 4
)

// Clusters partitions the chosen messages greedily. The messages with the most informative value form a cluster, and
// the rest are ranked again. Messages that remain when no value is informative form a cluster without Shares. If there
// are no others to compare with, it clusters by the values of the attributes in by. The largest cluster is first.
// members lists the indexes of the messages to partition.
func Clusters(chosen []Fact, members []int, others []Fact, by ...string) []Cluster {
	left := slices.Clone(members)
	var all []Cluster
	for len(left) > 0 && len(all) < MaxClusters-1 {
		facts := pick(chosen, left)
		first, ok := nextClusterValue(facts, others, by)
		if !ok {
			break
		}
		c := Cluster{Shares: []Finding{first}}
		left = slices.DeleteFunc(left, func(i int) bool {
			in := chosen[i].has(&first)
			if in {
				c.Members = append(c.Members, i)
			}
			return in
		})
		c.Shares = append(c.Shares, shared(pick(chosen, c.Members), others, &first)...)
		all = append(all, c)
	}
	if len(left) > 0 {
		all = append(all, Cluster{Members: left})
	}
	slices.SortStableFunc(all, func(a, b Cluster) int { return cmp.Compare(len(b.Members), len(a.Members)) })
	return all
}

// ClusterOf returns the cluster with the given members, whose Shares are the values that nearly all of them have.
func ClusterOf(chosen []Fact, members []int, others []Fact) Cluster {
	return Cluster{Members: members, Shares: shared(pick(chosen, members), others, &Finding{})}
}

func pick(facts []Fact, indexes []int) []Fact {
	out := make([]Fact, 0, len(indexes))
	for _, i := range indexes {
		out = append(out, facts[i])
	}
	return out
}

// nextClusterValue returns the attribute value that defines the next cluster.
func nextClusterValue(facts, others []Fact, by []string) (Finding, bool) {
	if len(others) > 0 {
		a := Rank(facts, others)
		if len(a.Findings) == 0 || a.Findings[0].Bits < minClusterBits {
			return Finding{}, false
		}
		return a.Findings[0], true
	}
	var best Finding
	s := count(facts)
	for _, name := range by {
		for v, n := range s.having {
			if v.Name == name && n >= MinChosen && (n > best.Chosen || n == best.Chosen && v.Value < best.Value) {
				best = Finding{Attribute: name, Value: v.Value, Chosen: n, ChosenOf: s.known[name]}
			}
		}
		if best.Chosen > 0 {
			best.Examples = examples(facts, &best)
			return best, true
		}
	}
	return best, false
}

// shared returns the values other than first that nearly all messages of a cluster have.
func shared(facts, others []Fact, first *Finding) []Finding {
	more := slices.DeleteFunc(Rank(facts, others).Findings, func(f Finding) bool {
		return f.Attribute == first.Attribute || float64(f.Chosen) < nearlyAll*float64(f.ChosenOf) ||
			f.ChosenOf < len(facts)/2
	})
	return more[:min(len(more), maxShares-1)]
}
