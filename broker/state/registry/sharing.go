package registry

import (
	"encoding/json"
	"maps"
	"slices"
)

// The object of kind KindSharing and name SharingName holds a Sharing.
const (
	KindSharing = "sharing"
	SharingName = "periods"
)

// maxMigrations limits Sharing.Migrations. Beyond it, the oldest two become one.
const maxMigrations = 100

// Sharing records when brokers outside this cluster could serve its clients. Times are in Unix milliseconds.
type Sharing struct {
	Migrations []Period `json:"migrations,omitempty"`
	// Fenced holds, by the epoch of a forced promotion, when the old site was known to have stopped serving.
	Fenced map[uint64]int64 `json:"fenced,omitempty"`
}

// A Period is a time range. To is 0 until it has ended.
type Period struct {
	From int64 `json:"from"`
	To   int64 `json:"to,omitempty"`
}

// Sharing returns the stored record and its version, together with a running migration that is not recorded yet.
func (s *State) Sharing() (x Sharing, version uint64) {
	if o, ok := s.Get(KindSharing, SharingName); ok {
		_, version = json.Unmarshal(o.Spec, &x), o.Version // a node has encoded it
	}
	if o, ok := s.Get(KindMigration, MigrationName); ok && !x.migrating() {
		x.Migrations = append(x.Migrations, Period{From: o.ChangedAt})
	}
	if len(x.Migrations) > maxMigrations {
		x.Migrations[1].From, x.Migrations = x.Migrations[0].From, x.Migrations[1:]
	}
	return x, version
}

func (x *Sharing) migrating() bool {
	return len(x.Migrations) > 0 && x.Migrations[len(x.Migrations)-1].To == 0
}

// UpdateSharing returns the edit that brings the stored record up to date, or false if it is. fenced lists the forced promotions whose
// old site no longer serves clients.
func (s *State) UpdateSharing(now int64, fenced []uint64) (Edit, bool) {
	x, version := s.Sharing()
	if x.migrating() && !s.Migrating() {
		x.Migrations[len(x.Migrations)-1].To = now
	}
	known := maps.Clone(x.Fenced)
	x.Fenced = map[uint64]int64{}
	for _, epoch := range fenced {
		x.Fenced[epoch] = now
	}
	maps.Copy(x.Fenced, known)
	spec, _ := json.Marshal(x)
	stored, _ := s.Get(KindSharing, SharingName)
	return Edit{Kind: KindSharing, Name: SharingName, Spec: spec, IfVersion: &version},
		len(x.Migrations)+len(x.Fenced) > 0 && !slices.Equal(spec, stored.Spec)
}
