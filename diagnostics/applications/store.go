package applications

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/registry"
)

// Kinds of registry objects. Each has the name of its application.
const (
	KindDeclared = "application"          // its Spec is a Declaration
	KindInferred = "inferred application" // its Spec is a Record
)

// saveTimesEvery limits the writes for an application whose instances keep coming and going.
const saveTimesEvery = 2 * time.Minute

// Declared returns the stored declarations, sorted by name. An unreadable one counts as none.
func Declared(s *registry.State) (all []Declaration) {
	for _, o := range s.List(KindDeclared) {
		var d Declaration
		if json.Unmarshal(o.Spec, &d) == nil {
			d.Name = o.Name
			all = append(all, d)
		}
	}
	return all
}

// DeclarationEdits returns the edits that leave exactly the given declarations. They fail if another change comes in between.
func DeclarationEdits(s *registry.State, all []Declaration) (edits []registry.Edit) {
	for _, d := range all {
		old, _ := s.Get(KindDeclared, d.Name)
		if spec, _ := json.Marshal(d); !bytes.Equal(spec, old.Spec) { // it cannot fail
			edits = append(edits, registry.Edit{Kind: KindDeclared, Name: d.Name, Spec: spec, IfVersion: &old.Version})
		}
	}
	for _, o := range s.List(KindDeclared) {
		if !slices.ContainsFunc(all, func(d Declaration) bool { return d.Name == o.Name }) {
			edits = append(edits, registry.Edit{Kind: KindDeclared, Name: o.Name, IfVersion: &o.Version})
		}
	}
	return edits
}

func decodeRecord(o *registry.Object) (r Record, ok bool) {
	err := json.Unmarshal(o.Spec, &r)
	r.Name = o.Name
	return r, err == nil
}

// changedRecords returns the records of s that differ from those of before, which may be nil.
func changedRecords(s, before *registry.State) (all []Record) {
	for _, o := range s.List(KindInferred) {
		if before != nil {
			if old, _ := before.Get(KindInferred, o.Name); old.Version == o.Version {
				continue
			}
		}
		if r, ok := decodeRecord(&o); ok {
			all = append(all, r)
		}
	}
	return all
}

// encode returns a record's Spec. If its groups do not fit, some are remembered only while an instance has them.
func (r Record) encode() []byte {
	for {
		spec, _ := json.Marshal(r) // it cannot fail
		if len(spec) <= registry.MaxSpecBytes || len(r.Groups)+len(r.Producers) == 0 {
			return spec
		}
		r.Groups, r.Producers = r.Groups[:len(r.Groups)*7/8], r.Producers[:len(r.Producers)*7/8]
	}
}

// recordEdits returns the edits that store the records. deferred reports that a change of times has been left for later.
func recordEdits(s *registry.State, records []Record, now time.Time) (edits []registry.Edit, deferred bool) {
	kept := map[string]bool{}
	for _, r := range records {
		kept[r.Name] = true
		o, exists := s.Get(KindInferred, r.Name)
		spec := r.encode()
		if bytes.Equal(spec, o.Spec) {
			continue
		}
		if old, ok := decodeRecord(&o); exists && ok && now.Sub(time.UnixMilli(o.ChangedAt)).Abs() < saveTimesEvery {
			if r.DownSince, r.Deployment = old.DownSince, old.Deployment; bytes.Equal(r.encode(), o.Spec) {
				deferred = true
				continue
			}
		}
		edits = append(edits, registry.Edit{Kind: KindInferred, Name: r.Name, Spec: spec})
	}
	for _, o := range s.List(KindInferred) {
		if !kept[o.Name] {
			edits = append(edits, registry.Edit{Kind: KindInferred, Name: o.Name})
		}
	}
	return edits, deferred
}
