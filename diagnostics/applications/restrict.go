package applications

import "slices"

// Restrict returns the directory as a user sees it who may see only some groups. sees is called with consumer groups, producer groups
// and the topics of gRPC producers, as for the list of clients.
func (d *Directory) Restrict(sees func(group string) bool) *Directory {
	var visible []*Application
	shownAs := map[string]string{}
	for _, a := range d.All() {
		b := *a
		b.traits, b.Groups, b.Producers = Traits{}, only(a.Groups, sees), only(a.Producers, sees)
		b.Instances, b.Departed = restrictInstances(a.Instances, sees), restrictInstances(a.Departed, sees)
		names := slices.Concat(b.Groups, b.Producers)
		for _, in := range b.Instances {
			names = append(names, in.topics...)
		}
		if len(names) == 0 {
			continue
		}
		if b.revealsOthers(names) {
			b.Name = names[0]
		}
		b.ID, shownAs[a.Name] = b.Name, b.Name
		visible = append(visible, &b)
	}
	out := NewDirectory(d.Complete(), visible...)
	out.shownAs = shownAs
	return out
}

// ShownAs returns the name that an application has in a result of Restrict, or "" if it is hidden or unknown.
func (d *Directory) ShownAs(name string) string { return d.shownAs[name] }

// revealsOthers reports whether the application's name may come from a group or topic other than the given ones.
func (a *Application) revealsOthers(names []string) bool {
	isDerived := a.Source == ByProducer || a.Source == ByGroups || a.Source == ByTopic
	return isDerived && !slices.ContainsFunc(names, func(name string) bool {
		return startsWithWords(stem(name), a.Name) || name == a.Name || name+"-producer" == a.Name
	})
}

func restrictInstances(all []Instance, sees func(string) bool) []Instance {
	visible := []Instance{}
	for _, in := range all {
		hasOwnID := !has(in.Clients, in.ID)
		in.Clients = only(in.Clients, func(id string) bool { return slices.ContainsFunc(in.namesOf[id], sees) })
		if len(in.Clients) == 0 {
			continue
		}
		if !hasOwnID {
			in.ID = in.Clients[0]
		}
		in.Groups, in.Producers, in.topics = only(in.Groups, sees), only(in.Producers, sees), only(in.topics, sees)
		visible = append(visible, in)
	}
	return visible
}
