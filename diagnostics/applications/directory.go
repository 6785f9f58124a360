package applications

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// An Application is a program with its instances. Its lists are sorted and must not be modified.
type Application struct {
	// ID stays the same when the application is renamed.
	ID string `json:"id"`
	// Name is unique in the cluster.
	Name string `json:"name"`
	// Source says where the name comes from: declared, service (OpenTelemetry's service.name), workload (a Kubernetes host name),
	// producer-group, consumer-groups, topic or process.
	Source string `json:"source"`
	// Inferred is false if an operator has declared the application. Its instances are always inferred.
	Inferred bool `json:"inferred"`
	// Groups lists the consumer groups that it has been seen in, also while it has no instance.
	Groups []string `json:"groups"`
	// Producers lists its producer groups.
	Producers []string `json:"producerGroups"`
	// Instances lists the connected instances.
	Instances []Instance `json:"instances"`
	// Departed lists up to 50 instances that have left in the last hour, oldest first. A node forgets them when it restarts.
	Departed []Instance `json:"departed"`
	// FirstSeen is when the cluster first saw the application, in Unix ms. It is 0 if that has not happened.
	FirstSeen int64 `json:"firstSeenAt"`
	// DownSince is when it lost its last instance, in Unix ms. It is 0 if it has instances, or if they may not have reconnected yet.
	DownSince int64 `json:"downSince"`
	// Deployment is the last time that instances were replaced. It is null if none has been seen.
	Deployment *Deployment `json:"lastDeployment"`

	traits Traits
}

// A Directory lists the applications of a cluster at one time. A nil Directory is empty.
type Directory struct {
	complete   bool
	all        []*Application
	byName     map[string]*Application
	byGroup    map[string][]*Application
	byProducer map[string][]*Application
	byClient   map[string][]*Application
	byWorkload map[string][]*Application
	shownAs    map[string]string // see ShownAs
}

// NewDirectory returns a directory of the given applications. See Complete for its argument of that name.
func NewDirectory(complete bool, all ...*Application) *Directory {
	d := &Directory{complete: complete, all: slices.Clone(all), byName: map[string]*Application{}, byGroup: map[string][]*Application{},
		byProducer: map[string][]*Application{}, byClient: map[string][]*Application{}, byWorkload: map[string][]*Application{}}
	slices.SortFunc(d.all, func(a, b *Application) int { return cmp.Compare(a.Name, b.Name) })
	list := func(by map[string][]*Application, names []string, a *Application) {
		for _, name := range names {
			if !slices.Contains(by[name], a) {
				by[name] = append(by[name], a)
			}
		}
	}
	for _, a := range d.all {
		d.byName[a.Name] = a
		list(d.byGroup, a.Groups, a)
		list(d.byProducer, a.Producers, a)
		list(d.byWorkload, union([]string{a.traits.Workload}, nil), a)
		for _, in := range slices.Concat(a.Instances, a.Departed) {
			list(d.byClient, in.Clients, a)
		}
	}
	return d
}

// Complete reports whether an application without instances is known to have none. That is not so shortly after the node has
// started, or after another node has stopped responding, because clients need time to reconnect.
func (d *Directory) Complete() bool { return d != nil && d.complete }

// All returns the applications, sorted by name.
func (d *Directory) All() []*Application {
	if d == nil {
		return nil
	}
	return d.all
}

// Find returns the application with the given name, or nil.
func (d *Directory) Find(name string) *Application {
	if d == nil {
		return nil
	}
	return d.byName[name]
}

// AllOfGroup returns the applications that consume in a group.
func (d *Directory) AllOfGroup(group string) []*Application {
	if d == nil {
		return nil
	}
	return d.byGroup[group]
}

// OfGroup returns the application of a consumer group, or nil if it has none or several.
func (d *Directory) OfGroup(group string) *Application { return single(d.AllOfGroup(group)) }

// OfClient returns the application of a connected or recently departed client, or nil if it has none or several.
func (d *Directory) OfClient(id string) *Application {
	if d == nil {
		return nil
	}
	return single(d.byClient[id])
}

// OfSender returns the application that has sent a message, or nil if that is unknown. Either argument may be empty.
func (d *Directory) OfSender(client, producerGroup string) *Application {
	if d == nil {
		return nil
	}
	host, _, _ := strings.Cut(client, "@")
	return cmp.Or(d.OfClient(client), single(d.byProducer[producerGroup]), single(d.byWorkload[workloadOf(host)]))
}

func single(list []*Application) *Application {
	if len(list) != 1 {
		return nil
	}
	return list[0]
}

// Directory returns the applications after the last step, corrected by the declarations.
func (f *Inference) Directory(declared []Declaration, complete bool) *Directory {
	byName := map[string]*Application{}
	get := func(name string) *Application {
		if byName[name] == nil {
			byName[name] = &Application{Name: name, Groups: []string{}, Producers: []string{}, Instances: []Instance{}, Departed: []Instance{}}
		}
		return byName[name]
	}
	c := newClaims(declared)
	for _, p := range f.sorted() {
		main, pieces := c.divide(p)
		for name, piece := range pieces {
			id := p.Name
			if name != main {
				id += "/" + name
			}
			get(name).include(id, piece)
		}
	}
	for i := range declared {
		a := get(declared[i].Name)
		a.ID, a.Source = cmp.Or(a.ID, "/"+a.Name), ByOperator
		a.Groups = union(a.Groups, only(declared[i].Groups, isLiteral))
		a.Producers = union(a.Producers, only(declared[i].Producers, isLiteral))
	}
	for _, a := range byName {
		if a.Inferred = a.Source != ByOperator; len(a.Instances) > 0 {
			a.DownSince = 0
		}
		slices.SortStableFunc(a.Instances, func(a, b Instance) int { return cmp.Compare(a.ID, b.ID) })
		slices.SortStableFunc(a.Departed, func(a, b Instance) int { return cmp.Compare(a.LeftAt, b.LeftAt) })
	}
	return NewDirectory(complete, slices.Collect(maps.Values(byName))...)
}

// include adds a part, or a piece of one, to an application. The oldest gives it its ID.
func (a *Application) include(id string, p *part) {
	if a.ID == "" || p.FirstSeen < a.FirstSeen {
		a.ID, a.FirstSeen = id, p.FirstSeen
	}
	if a.Source = cmp.Or(a.Source, p.Source); p.Service != "" {
		a.Source = ByService
	}
	a.traits.extend(&p.Traits)
	a.Groups, a.Producers = union(a.Groups, only(p.Groups, isLiteral)), union(a.Producers, only(p.Producers, isLiteral))
	a.Instances, a.Departed = append(a.Instances, p.instances...), append(a.Departed, p.departed...)
	if generatesNames := !slices.Equal(a.Groups, a.traits.Groups) || !slices.Equal(a.Producers, a.traits.Producers); generatesNames {
		for _, in := range p.instances {
			a.Groups = union(a.Groups, generatedFor(in.Groups, p.Groups))
			a.Producers = union(a.Producers, generatedFor(in.Producers, p.Producers))
		}
	}
	a.DownSince = max(a.DownSince, p.DownSince)
	if d := p.Deployment; d != nil && (a.Deployment == nil || d.ToMillis > a.Deployment.ToMillis) {
		a.Deployment = d
	}
}

// generatedFor returns the names whose general form is among the sorted traits.
func generatedFor(names, traits []string) []string {
	return only(names, func(name string) bool { return has(traits, generalize([]string{name})[0]) })
}
