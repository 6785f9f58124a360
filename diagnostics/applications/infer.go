package applications

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

const (
	// SettleTime is how long an instance must keep its groups before its application is remembered. Until then the application's
	// name may change, because a process registers its groups one after the other.
	SettleTime = 15 * time.Second
	// ForgetAfter is how long an application without instances is remembered.
	ForgetAfter = 30 * 24 * time.Hour
	// MaxRemembered limits the remembered applications. Further ones are listed only while they have instances.
	MaxRemembered = 5000
)

// A Record is what the cluster remembers of an inferred application. Times are in Unix ms.
type Record struct {
	Name string `json:"-"` // the first inferred name, which never changes
	Traits
	Source     string      `json:"source"`            // of Name
	Service    string      `json:"service,omitempty"` // OpenTelemetry's service.name, which is shown instead of Name
	FirstSeen  int64       `json:"firstSeen"`
	DownSince  int64       `json:"downSince,omitempty"` // 0 while it has instances
	Deployment *Deployment `json:"deployment,omitempty"`
}

// A part is an inferred application, before declarations are applied.
type part struct {
	Record
	settled bool // it is remembered
	stored  bool // the registry has it
	history
	instances []Instance
}

// A member is what is remembered of a connected instance.
type member struct {
	Instance
	// traits includes the groups that it has left, so that it stays in its application while it shuts down.
	traits Traits
	since  int64 // when its traits last grew
	part   *part
}

// An Inference follows the applications of a cluster. The zero value is ready to use.
type Inference struct {
	parts   map[string]*part
	members map[[2]string]*member // by client ID and address
	pending bool
	full    bool
	watched bool // an earlier step has seen all clients, so that new ones are known to have started
}

// Input is the state of the cluster for one step.
type Input struct {
	NowMillis int64
	Clients   []inspect.Client // the connections to all nodes, in any order and with repetitions
	// Complete reports whether every client has had the time to register, and all nodes have reported theirs.
	Complete bool
	// GroupExists reports whether a consumer group exists. It may be nil.
	GroupExists func(name string) bool
}

// Pending reports whether another step may give a different result for the same clients.
func (f *Inference) Pending() bool { return f.pending }

// Step assigns the connected clients to applications.
func (f *Inference) Step(in Input) {
	if f.parts == nil {
		f.parts = map[string]*part{}
	}
	maps.DeleteFunc(f.parts, func(_ string, p *part) bool { return !p.settled })
	x := index{}
	for _, p := range f.parts {
		p.instances = nil
		x.add(p)
	}
	members, arrived, left := f.updateMembers(&in)
	var created, abandoned []*part
	for _, m := range members {
		before := m.part
		if m.part = cmp.Or(x.find(&m.traits), f.formerPart(m)); m.part == nil {
			m.part = &part{Record: Record{FirstSeen: in.NowMillis}}
			created = append(created, m.part)
		}
		m.part.instances = append(m.part.instances, m.Instance)
		if !m.part.equal(&m.traits) {
			m.part.extend(&m.traits)
			x.add(m.part)
		}
		if before != nil && before != m.part {
			abandoned = append(abandoned, before)
		}
	}
	for _, p := range abandoned { // it was only the start of another application
		if len(p.instances) == 0 && len(p.Groups) == 0 && f.parts[p.Name] == p {
			delete(f.parts, p.Name)
		}
	}
	for _, m := range left {
		m.part.recordDeparture(m.Instance, in.NowMillis)
	}
	for _, m := range arrived {
		m.part.recordArrival(&m.Instance, in.NowMillis, f.watched)
	}
	f.name(created, x)
	f.settle(members, in.NowMillis)
	f.age(&in, members)
	f.watched = f.watched || in.Complete
}

// updateMembers returns the connected instances, those with the most groups first, and those that have arrived and left.
func (f *Inference) updateMembers(in *Input) (members, arrived, left []*member) {
	before, kept := f.members, map[*member]bool{}
	f.members = map[[2]string]*member{}
	for _, instance := range instancesOf(in.Clients) {
		m, isNew := &member{Instance: instance, since: in.NowMillis}, true
		for _, id := range instance.Clients {
			key := [2]string{id, instance.Addr}
			f.members[key] = m
			if old := before[key]; old != nil {
				m.traits.extend(&old.traits)
				m.since, m.part, isNew = old.since, old.part, false
				kept[old] = true
			}
		}
		known, current := m.traits, traitsOf(&instance)
		if m.traits.extend(&current); !m.traits.equal(&known) {
			m.since = in.NowMillis
		}
		members = append(members, m)
		if isNew {
			arrived = append(arrived, m)
		}
	}
	for _, old := range before {
		if !kept[old] {
			kept[old], left = true, append(left, old)
		}
	}
	slices.SortFunc(left, func(a, b *member) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortStableFunc(members, func(a, b *member) int {
		return cmp.Or(cmp.Compare(len(b.traits.Groups), len(a.traits.Groups)), cmp.Compare(len(b.traits.Producers), len(a.traits.Producers)))
	})
	return members, arrived, left
}

// formerPart returns the remembered part in which an instance stays although it does not match it, or nil. That happens when
// only one of the two has consumer groups, as when a process that has been sending starts to consume.
func (f *Inference) formerPart(m *member) *part {
	if p := m.part; p != nil && f.parts[p.Name] == p && (len(p.Groups) == 0 || len(m.traits.Groups) == 0) {
		return p
	}
	return nil
}

// name names new parts and adds them.
func (f *Inference) name(created []*part, x index) {
	if len(created) == 0 {
		return
	}
	stems := newStemList(x)
	for _, p := range created {
		proposals := proposeNames(p, x.exclusive(ByProducer, p.Producers), func(prefix string) bool { return stems.othersStartWith(prefix, p) })
		chosen := chooseName(proposals, func(name string) bool { return f.parts[name] != nil })
		p.Name, p.Source = chosen.name, chosen.source
		f.parts[p.Name] = p
	}
}

// settle marks the parts to remember. A process that has no traits cannot be recognized again, so it is never remembered.
func (f *Inference) settle(members []*member, now int64) {
	remembered := 0
	for _, p := range f.parts {
		if p.settled {
			remembered++
		}
	}
	f.pending, f.full = false, false
	for _, m := range members {
		switch {
		case m.part.settled || m.traits.isEmpty():
		case remembered >= MaxRemembered:
			f.full = true
		case now-m.since >= SettleTime.Milliseconds():
			m.part.settled = true
			remembered++
		default:
			f.pending = true
		}
	}
}

// age records which applications are down, and forgets the groups and applications that are no more.
func (f *Inference) age(in *Input, members []*member) {
	consumers := index{}
	for _, m := range members {
		for _, g := range m.traits.Groups {
			k := traitKey{ByGroups, g}
			consumers[k] = append(consumers[k], m.part)
		}
	}
	for name, p := range f.parts {
		p.forgetDepartures(in.NowMillis)
		switch {
		case len(p.instances) > 0:
			p.DownSince = 0
		case p.DownSince == 0 && (in.Complete || len(p.departed) > 0):
			p.DownSince = in.NowMillis
		}
		if !in.Complete {
			continue
		}
		hadGroups := len(p.Groups) > 0
		p.Groups = only(p.Groups, func(g string) bool {
			if parts := consumers[traitKey{ByGroups, g}]; len(parts) > 0 {
				return slices.Contains(parts, p) // otherwise it has moved to another application
			}
			return in.GroupExists == nil || !isLiteral(g) || in.GroupExists(g)
		})
		expired := in.NowMillis-p.DownSince > ForgetAfter.Milliseconds()
		if len(p.instances) == 0 && (expired || hadGroups && len(p.Groups) == 0) {
			delete(f.parts, name)
		}
	}
}

// Adopt takes over the records in the registry that have changed, so that all nodes agree. isStored reports whether the registry has
// a name. Call Step afterward.
func (f *Inference) Adopt(changed []Record, isStored func(name string) bool) {
	if f.parts == nil {
		f.parts = map[string]*part{}
	}
	maps.DeleteFunc(f.parts, func(name string, p *part) bool { return p.stored && !isStored(name) })
	adopted := index{}
	for _, r := range changed {
		p := f.parts[r.Name]
		if p == nil {
			p = &part{}
			f.parts[r.Name] = p
		}
		if own := p.Deployment; own != nil && (r.Deployment == nil || own.ToMillis > r.Deployment.ToMillis) {
			r.Deployment = own
		}
		if p.settled { // this node's own observation is at least as recent
			r.DownSince = p.DownSince
		}
		p.Record, p.settled, p.stored = r, true, true
		adopted.add(p)
	}
	// This node may have given one of these applications another name.
	maps.DeleteFunc(f.parts, func(_ string, p *part) bool { return !p.stored && adopted.find(&p.Traits) != nil })
}

// Records returns the applications to remember, sorted by name.
func (f *Inference) Records() (all []Record) {
	for _, p := range f.sorted() {
		if p.settled {
			all = append(all, p.Record)
		}
	}
	return all
}

// SetService records the service.name that the instances of a remembered application report.
func (f *Inference) SetService(name, service string) {
	if p := f.parts[name]; p != nil {
		p.Service = service
	}
}

func (f *Inference) sorted() []*part {
	return slices.SortedFunc(maps.Values(f.parts), func(a, b *part) int { return cmp.Compare(a.Name, b.Name) })
}
