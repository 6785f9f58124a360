package applications

import (
	"slices"
	"strings"
)

// Traits are what identifies an application across its instances. Generated parts of group names are replaced by *.
type Traits struct {
	Groups    []string `json:"groups,omitempty"`
	Producers []string `json:"producers,omitempty"`
	Workload  string   `json:"workload,omitempty"` // the Kubernetes deployment, according to the host names
	// Sender describes a gRPC producer, which has no group: its host name without numbers, and its topics.
	Sender string `json:"sender,omitempty"`
}

// maxTraitGroups limits the groups of each kind that are remembered for a process that keeps joining new ones.
const maxTraitGroups = 2000

func traitsOf(in *Instance) Traits {
	t := Traits{Groups: generalize(in.Groups), Producers: generalize(in.Producers), Workload: workloadOf(in.Host)}
	if len(in.topics) > 0 {
		t.Sender = hostNumbers.ReplaceAllString(in.Host, "*") + " " + strings.Join(in.topics[:min(len(in.topics), 10)], " ")
	}
	return t
}

func (t *Traits) isEmpty() bool {
	return len(t.Groups) == 0 && len(t.Producers) == 0 && t.Workload == "" && t.Sender == ""
}

func (t *Traits) equal(other *Traits) bool {
	return slices.Equal(t.Groups, other.Groups) && slices.Equal(t.Producers, other.Producers) &&
		t.Workload == other.Workload && t.Sender == other.Sender
}

// extend adds other's groups, and takes its remaining traits where t has none.
func (t *Traits) extend(other *Traits) {
	if len(t.Groups) < maxTraitGroups && !slices.Equal(t.Groups, other.Groups) {
		t.Groups = union(t.Groups, other.Groups)
	}
	if len(t.Producers) < maxTraitGroups && !slices.Equal(t.Producers, other.Producers) {
		t.Producers = union(t.Producers, other.Producers)
	}
	if t.Workload == "" {
		t.Workload = other.Workload
	}
	if t.Sender == "" {
		t.Sender = other.Sender
	}
}

// keys returns the traits under which an index lists an application.
func (t *Traits) keys() (keys []traitKey) {
	for _, g := range t.Groups {
		keys = append(keys, traitKey{ByGroups, g})
	}
	for _, p := range t.Producers {
		keys = append(keys, traitKey{ByProducer, p})
	}
	if t.Workload != "" {
		keys = append(keys, traitKey{ByWorkload, t.Workload})
	}
	if t.Sender != "" {
		keys = append(keys, traitKey{ByTopic, t.Sender})
	}
	return keys
}

type traitKey struct{ kind, name string }

// An index lists the parts that have each trait.
type index map[traitKey][]*part

func (x index) add(p *part) {
	for _, k := range p.keys() {
		if !slices.Contains(x[k], p) {
			x[k] = append(x[k], p)
		}
	}
}

// exclusive returns the names of a kind that at most one part has.
func (x index) exclusive(kind string, names []string) []string {
	return only(names, func(name string) bool { return len(x[traitKey{kind, name}]) <= 1 })
}

// find returns the part to which an instance with the given traits belongs, or nil if none fits or several fit equally.
func (x index) find(t *Traits) (best *part) {
	top, tied, seen := 0, false, map[*part]bool{}
	for _, k := range t.keys() {
		for _, p := range x[k] {
			if seen[p] {
				continue
			}
			seen[p] = true
			switch fit := x.fit(t, &p.Traits); {
			case fit > top:
				best, top, tied = p, fit, false
			case fit == top:
				tied = true
			}
		}
	}
	if tied {
		return nil
	}
	return best
}

// fit scores the evidence that an instance belongs to an application. It returns 0 if there is too little.
func (x index) fit(in, app *Traits) int {
	const exact = 1 << 20
	producers := common(in.Producers, app.Producers)
	sameWorkload := in.Workload != "" && in.Workload == app.Workload
	switch {
	case in.equal(app):
		return exact
	case len(in.Producers) > 0 && len(app.Producers) > 0 && len(producers) == 0 && !sameWorkload:
		return 0
	case len(in.Groups) > 0 && len(app.Groups) > 0:
		return x.fitByGroups(in, app) * (1 + len(producers))
	case sameWorkload:
		return 1 + len(producers)
	case len(in.Groups) > 0 || len(app.Groups) > 0:
		// Many applications can share a producer group, so its name must tie it to the consumer groups.
		groups := slices.Concat(in.Groups, app.Groups)
		return len(only(producers, func(p string) bool { return namesGroups(p, groups) }))
	case len(producers) > 0:
		return overlap(len(x.exclusive(ByProducer, producers)), len(producers), len(in.Producers), len(app.Producers))
	case in.Sender != "" && in.Sender == app.Sender && in.Workload == "" && app.Workload == "":
		return 1
	}
	return 0
}

func (x index) fitByGroups(in, app *Traits) int {
	shared := common(in.Groups, app.Groups)
	if len(shared) == len(in.Groups) && len(shared) == len(app.Groups) {
		return 2 * len(shared)
	}
	return overlap(len(x.exclusive(ByGroups, shared)), len(shared), len(in.Groups), len(app.Groups))
}

// overlap scores two sets of a and b groups, of which they share some. A release adds or replaces a few groups, and an instance
// that is starting lacks some. Strangers share only a few, such as a broadcast group of their framework, and groups that several
// applications already have are not exclusive and prove nothing.
func overlap(exclusive, shared, a, b int) int {
	if replaced := min(a, b) - shared; shared <= 2*replaced {
		return 0
	}
	return exclusive
}
