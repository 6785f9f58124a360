package registry

import "encoding/json"

// KindGroupUse is the kind of the objects that have the name of a consumer group, and a [GroupUse] as their Spec.
const KindGroupUse = "group use"

// GroupUse records what a consumer group's offsets do not show about whether it is in use. Most groups have none.
type GroupUse struct {
	// Seen reports that the group has had consumers, here or on the cluster that it was migrated from.
	Seen bool `json:"seen,omitempty"`
	// UnusedAt is when an operator marked the group as unused, in Unix ms. A consumer that appears later ends that.
	UnusedAt int64 `json:"unusedAt,omitempty"`
}

// GroupUse returns the record of a consumer group, which is empty if none is stored.
func (s *State) GroupUse(group string) (use GroupUse) {
	if o, ok := s.Get(KindGroupUse, group); ok && json.Unmarshal(o.Spec, &use) != nil {
		return GroupUse{Seen: true} // an unreadable record must not suppress alerts
	}
	return use
}

// SeenEdits returns the edits that record that consumer groups have had consumers. They fail if a record changes first.
func (s *State) SeenEdits(groups ...string) (edits []Edit) {
	for _, name := range groups {
		if o, _ := s.Get(KindGroupUse, name); !s.GroupUse(name).Seen {
			edits = append(edits, Edit{Kind: KindGroupUse, Name: name, Spec: json.RawMessage(`{"seen":true}`), IfVersion: &o.Version})
		}
	}
	return edits
}

// GroupUses returns all records, by consumer group.
func (s *State) GroupUses() map[string]GroupUse {
	all := map[string]GroupUse{}
	for _, o := range s.List(KindGroupUse) {
		all[o.Name] = s.GroupUse(o.Name)
	}
	return all
}
