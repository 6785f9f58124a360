// Package daily keeps one reconciliation statement per day for chosen pairs of a topic and a consumer group.
//
// Schedules and statements are objects in the registry, so they are replicated, are part of backups, and do not depend
// on the trail's retention. A statement holds counts but no keys. The statements of one pair and month share an object.
//
// A [Runner] makes the statements on the node that leads the first broker group. It keeps nothing but the times of its
// next attempts, so another leader continues where it stopped.
package daily

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // every node must divide days in the same way, even in an image without zone files

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
)

// Kinds of registry objects.
const (
	KindSchedule = "statement schedule"
	kindMonth    = "statement month"
)

// Limits on schedules. They keep the statements within about a quarter of the registry's size limit.
const (
	DefaultKeepDays = 400
	MaxKeepDays     = 3660
	MaxSchedules    = 200
	MaxStatements   = 20_000 // the sum of KeepDays over all schedules
)

// A Schedule requests a statement for each day.
type Schedule struct {
	Topic    string `json:"topic"`
	Group    string `json:"group"`
	Zone     string `json:"zone"`
	KeepDays int    `json:"keepDays"`
	Since    string `json:"since"`             // the first day, as 2006-01-02
	Failure  string `json:"failure,omitempty"` // why the last attempt to make a statement failed

	version uint64
}

// name returns the name of the schedule's object. The names of the topic and the group can be too long for that.
func (s *Schedule) name() string {
	sum := sha256.Sum256([]byte(s.Topic + "\x00" + s.Group))
	return hex.EncodeToString(sum[:12])
}

// Schedules returns all schedules, ordered by group and topic.
func Schedules(state *registry.State) (all []Schedule) {
	for _, o := range state.List(KindSchedule) {
		s := Schedule{version: o.Version}
		if json.Unmarshal(o.Spec, &s) == nil {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Schedule) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic)) })
	return all
}

// A Day is the stored form of a statement.
type Day struct {
	Day      string  `json:"day"`
	From     int64   `json:"from"`
	To       int64   `json:"to"`
	AsOf     int64   `json:"asOf"`
	Stored   int64   `json:"stored"`
	InLog    int64   `json:"inLog"`
	Exact    bool    `json:"exact"`
	Balanced bool    `json:"balanced"`
	Counts   []count `json:"counts,omitempty"`
	// Replayed holds the number of replayed messages by row.
	Replayed map[reconcile.Row]int64 `json:"replayed,omitempty"`

	ForcedRemoval *trail.Gap `json:"forcedRemoval,omitempty"`
}

type count struct {
	Row    reconcile.Row `json:"row"`
	Reason string        `json:"reason"`
	N      int64         `json:"n"`
	Gap    *trail.Gap    `json:"gap,omitempty"`
}

// dayOf returns the stored form of a statement. Of the gaps behind one reason, it keeps the one with the most messages.
func dayOf(day string, s *reconcile.Statement) Day {
	d := Day{Day: day, From: s.FromMicros, To: s.ToMicros, AsOf: s.AsOfMicros, Stored: s.Stored, InLog: s.InLog,
		Exact: s.Exact, Balanced: s.Balanced, ForcedRemoval: s.ForcedRemoval, Replayed: map[reconcile.Row]int64{}}
	for _, row := range s.Rows {
		if row.Replayed > 0 {
			d.Replayed[row.Row] = row.Replayed
		}
		for _, r := range row.Reasons {
			i := slices.IndexFunc(d.Counts, func(c count) bool {
				return c.Row == r.Row && c.Reason == r.Reason && (r.Row != reconcile.Discarded || *c.Gap == *r.Gap) // each removal is named
			})
			if i >= 0 {
				d.Counts[i].N += r.Messages
				continue
			}
			c := count{Row: r.Row, Reason: r.Reason, N: r.Messages}
			if r.Gap != nil {
				c.Gap = new(*r.Gap)
				c.Gap.Reason = ""
			}
			d.Counts = append(d.Counts, c)
		}
	}
	return d
}

func (d *Day) messages(rows ...reconcile.Row) (n int64) {
	for _, c := range d.Counts {
		if slices.Contains(rows, c.Row) {
			n += c.N
		}
	}
	return n
}

// unrecorded returns the number of messages whose outcome is unknown for lack of records. It leaves out those that a
// consumer is known to have received or whose broker group was removed, because a pending message can become one of them.
func (d *Day) unrecorded() (n int64) {
	for _, c := range d.Counts {
		received := c.Reason == fate.ThenSkipped || c.Reason == fate.ThenFiltered || c.Reason == fate.ThenDeleted
		removed := c.Gap != nil && (c.Gap.Code == trail.BrokerGroupRemoved || c.Gap.Code == trail.GapRemoved)
		if c.Row == reconcile.Unknown && !received && !removed && !reconcile.AtLeastOnce(c.Row, c.Reason) {
			n += c.N
		}
	}
	return n
}

// Statement returns the statement, without its coverage.
func (d *Day) Statement(s *Schedule) reconcile.Statement {
	out := reconcile.Statement{Topic: s.Topic, Group: s.Group, FromMicros: d.From, ToMicros: d.To, AsOfMicros: d.AsOf,
		Stored: d.Stored, InLog: d.InLog, Exact: d.Exact, Balanced: d.Balanced, ForcedRemoval: d.ForcedRemoval}
	for _, row := range reconcile.AllRows {
		if row == reconcile.Discarded && d.messages(row) == 0 {
			continue
		}
		total := reconcile.RowTotal{Row: row, Messages: d.messages(row), Replayed: d.Replayed[row]}
		for _, c := range d.Counts {
			if c.Row == row {
				total.Reasons = append(total.Reasons, reconcile.ReasonTotal{Row: row, Reason: c.Reason, Messages: c.N, Gap: c.Gap})
			}
		}
		out.Rows = append(out.Rows, total)
	}
	out.Render()
	return out
}

// months returns the schedule's objects that hold statements, oldest first.
func (s *Schedule) months(state *registry.State) []registry.Object {
	all := state.List(kindMonth)
	search := func(name string) int {
		i, _ := slices.BinarySearchFunc(all, name, func(o registry.Object, name string) int { return strings.Compare(o.Name, name) })
		return i
	}
	return all[search(s.name()+"/"):search(s.name()+"0")] // '0' follows '/'
}

func daysIn(month *registry.Object) (days []Day) {
	_ = json.Unmarshal(month.Spec, &days) // an unreadable month counts as empty
	return days
}

// Days returns the schedule's statements, oldest first.
func (s *Schedule) Days(state *registry.State) (all []Day) {
	for _, o := range s.months(state) {
		all = append(all, daysIn(&o)...)
	}
	return all
}

// Latest returns the schedule's newest statement, if it has one.
func (s *Schedule) Latest(state *registry.State) []Day {
	months := s.months(state)
	if len(months) == 0 {
		return nil
	}
	days := daysIn(&months[len(months)-1])
	return days[max(0, len(days)-1):]
}

func (s *Schedule) location() (*time.Location, error) {
	zone, err := time.LoadLocation(s.Zone)
	if err != nil || s.Zone == "" || s.Zone == "Local" {
		return nil, fmt.Errorf("invalid zone %.64q: must be a time zone, such as Asia/Shanghai or UTC", s.Zone)
	}
	return zone, nil
}

// midnight returns the start of the day that is a number of days after that of t, in the time zone of t.
func midnight(t time.Time, days int) time.Time {
	year, month, day := t.Date()
	start := time.Date(year, month, day+days, 0, 0, 0, 0, t.Location())
	if start.Hour() == 23 { // the clocks skip midnight on that day
		return start.Add(time.Hour)
	}
	return start
}

func (s *Schedule) edit() registry.Edit {
	spec, _ := json.Marshal(s) // cannot fail for strings and numbers
	return registry.Edit{Kind: KindSchedule, Name: s.name(), Spec: spec, IfVersion: new(s.version)}
}

// monthEdit returns the edit that replaces the days of a month, or deletes the month if there are none.
func monthEdit(name string, version uint64, days []Day) registry.Edit {
	e := registry.Edit{Kind: kindMonth, Name: name, IfVersion: &version}
	if len(days) > 0 {
		e.Spec, _ = json.Marshal(days)
	}
	return e
}

// prune returns the edits that delete the statements before a day, and their number.
func (s *Schedule) prune(state *registry.State, before string) (edits []registry.Edit, deleted int) {
	for _, o := range s.months(state) {
		if o.Name > s.name()+"/"+before {
			break
		}
		days := daysIn(&o)
		n := len(days)
		if days = slices.DeleteFunc(days, func(d Day) bool { return d.Day < before }); len(days) < n || n == 0 {
			edits, deleted = append(edits, monthEdit(o.Name, o.Version, days)), deleted+n-len(days)
		}
	}
	return edits, deleted
}

// Find returns the schedule of a topic and a group, and reports whether there is one.
func Find(state *registry.State, topic, group string) (Schedule, bool) {
	s := Schedule{Topic: topic, Group: group}
	o, ok := state.Get(KindSchedule, s.name())
	s.version = o.Version
	return s, ok && json.Unmarshal(o.Spec, &s) == nil
}

// Put returns the edits that create or change a schedule, and the number of statements that they delete. An empty zone
// and a keepDays of 0 leave those settings as they are, or at their defaults. A new schedule starts with yesterday.
func Put(state *registry.State, topic, group, zone string, keepDays int, now time.Time) (s Schedule,
	edits []registry.Edit, deleted int, err error) {
	s, exists := Find(state, topic, group)
	if exists && zone != "" && zone != s.Zone && len(s.months(state)) > 0 {
		return s, nil, 0, fmt.Errorf("the existing statements have the time zone %s, and days in %.64q would overlap them; "+
			"export and delete them first", s.Zone, zone)
	}
	others := slices.DeleteFunc(Schedules(state), func(o Schedule) bool { return o.name() == s.name() })
	s.Zone, s.KeepDays = cmp.Or(zone, s.Zone, "UTC"), cmp.Or(keepDays, s.KeepDays, DefaultKeepDays)
	location, err := s.location()
	if err != nil {
		return s, nil, 0, err
	}
	free := MaxStatements
	for _, o := range others {
		free -= o.KeepDays
	}
	switch {
	case s.KeepDays < 1 || s.KeepDays > MaxKeepDays:
		return s, nil, 0, fmt.Errorf("invalid keepDays %d: must be from 1 to %d", s.KeepDays, MaxKeepDays)
	case len(others) >= MaxSchedules:
		return s, nil, 0, fmt.Errorf("the limit of %d topics and groups with daily statements has been reached", MaxSchedules)
	case s.KeepDays > free:
		return s, nil, 0, fmt.Errorf("keepDays %d exceeds the %d that are left of the cluster's limit of %d statements",
			s.KeepDays, free, MaxStatements)
	}
	now = now.In(location)
	s.Since = cmp.Or(s.Since, midnight(now, -1).Format(time.DateOnly))
	edits, deleted = s.prune(state, midnight(now, -s.KeepDays).Format(time.DateOnly))
	return s, append(edits, s.edit()), deleted, nil
}

// Delete returns the edits that delete the schedule with all its statements, and the number of those.
func (s *Schedule) Delete(state *registry.State) (edits []registry.Edit, deleted int) {
	edits, deleted = s.prune(state, "9999")
	return append(edits, registry.Edit{Kind: KindSchedule, Name: s.name(), IfVersion: new(s.version)}), deleted
}
