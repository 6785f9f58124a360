package migrate

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/registry"
	texts "github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// Kinds of registry objects, besides registry.KindMigration.
const (
	kindTopic = "migration topic"
	kindCarry = "migration carry"
	kindUndo  = "migration undo"
)

// source is the stored description of the Apache cluster.
type source struct {
	NameServers string        `json:"nameServers"`
	Cluster     string        `json:"cluster"`
	AccessKey   string        `json:"accessKey,omitempty"`
	Secret      []byte        `json:"secret,omitempty"` // sealed
	Poll        time.Duration `json:"poll"`
	Brokers     []string      `json:"brokers"` // kept because a name server forgets a broker that is down
	Finished    bool          `json:"finished,omitempty"`
}

// routeWait is the time after which every client has seen a change of a route.
func (s *source) routeWait() time.Duration { return s.Poll + max(s.Poll/6, time.Second) }

// The phases of a shift, in order.
const (
	preparing  = "preparing"  // create the topic, its groups and their offsets here
	announcing = "announcing" // Contrail's queues are readable, and consumers are finding them
	pausing    = "pausing"    // ordered topics only: no queue is writable until the backlog is consumed
	opening    = "opening"    // make the destination writable
	closing    = "closing"    // take the origin out of the producers' routes
)

// topic is the stored state of one topic.
type topic struct {
	Type    string `json:"type"`
	Ordered bool   `json:"ordered,omitempty"`
	Share   int    `json:"share,omitempty"` // Contrail's percentage when the topic last entered the phase opening
	Target  int    `json:"target,omitempty"`
	Phase   string `json:"phase,omitempty"`

	Listed bool             `json:"listed,omitempty"` // Contrail's queues are in the route
	Open   bool             `json:"open,omitempty"`   // they are writable there
	Limits map[string]int32 `json:"limits,omitempty"` // writable queues by broker group; nil for all
	Wanted map[string]int32 `json:"wanted,omitempty"` // Limits at the end of the shift

	// Home is the only broker group that takes an ordered topic's sends. Apache's name server drops a master during a
	// failover, and with several groups producers would then map their keys to other queues.
	Home string `json:"home,omitempty"`
	// Narrow is the only Apache broker that an ordered topic can return to. It is set if the topic is on several brokers
	// of version 4, whose name server cannot make them writable in one step.
	Narrow string `json:"narrow,omitempty"`

	Ignore   []string      `json:"ignore,omitempty"`
	MaxPause time.Duration `json:"maxPause,omitempty"`
	Began    time.Time     `json:"began,omitzero"` // start of the phase
	Note     note          `json:"note,omitzero"`
	GaveUp   note          `json:"gaveUp,omitzero"` // why the last shift was abandoned
}

func (t *topic) shifted() bool { return t.Share == 100 && t.Phase == "" }

// undo records a topic's settings on an Apache broker before their permission was changed.
type undo struct {
	Addr   string        `json:"addr"`
	Before catalog.Topic `json:"before"`
}

func undoName(topic, broker string) string { return topic + "@" + broker }

func (u undo) command() string {
	t := &u.Before
	return fmt.Sprintf("mqadmin updateTopic -b %s -t '%s' -r %d -w %d -p %d -o %t", u.Addr, t.Name, t.ReadQueues, t.WriteQueues,
		t.Perm, t.Order)
}

// A note is a statement from the catalog. As an error, it is the reason why a step cannot go on.
type note struct {
	Level  string            `json:"level"`
	Code   string            `json:"code"`
	Values map[string]string `json:"values,omitempty"`
}

func info(code string, values ...any) note { return note{api.NoteInfo, code, texts.Values(values...)} }
func warning(code string, values ...any) note {
	return note{api.NoteWarning, code, texts.Values(values...)}
}
func blocker(code string, values ...any) note {
	return note{api.NoteBlocker, code, texts.Values(values...)}
}

func (n note) Error() string { return api.MigrationTexts.Text(texts.Locale{}, n.Code, n.Values) }

func (n note) public() api.MigrationNote {
	out := api.MigrationNote{Level: n.Level, Code: n.Code, Values: map[string]string{}, Text: n.Error()}
	maps.Copy(out.Values, n.Values)
	return out
}

// load decodes an object. The version is 0 if it does not exist.
func load[T any](s *registry.State, kind, name string) (v T, version uint64) {
	o, _ := s.Get(kind, name)
	_ = json.Unmarshal(o.Spec, &v) // only this package writes these kinds
	return v, o.Version
}

func loadSource(s *registry.State) (source, uint64) {
	return load[source](s, registry.KindMigration, registry.MigrationName)
}

// edit replaces an object if it still has the given version.
func edit(kind, name string, version uint64, v any) registry.Edit {
	spec, _ := json.Marshal(v) // the stored types always encode
	return registry.Edit{Kind: kind, Name: name, Spec: spec, IfVersion: &version}
}

func names[T any](m map[string]T) []string { return slices.Sorted(maps.Keys(m)) }

// Status returns the stored state of the migration. It does not contact the Apache cluster.
func (e *Engine) Status() (*api.Migration, error) {
	state := e.Registry.Current()
	src, version := loadSource(state)
	m := &api.Migration{Joined: version != 0, Finished: src.Finished, NameServers: src.NameServers, Cluster: src.Cluster}
	shifted := 0
	for _, o := range state.List(kindTopic) {
		t, _ := load[topic](state, kindTopic, o.Name)
		if m.Topics = append(m.Topics, t.public(o.Name)); t.shifted() {
			shifted++
		}
	}
	for _, o := range state.List(kindUndo) {
		u, _ := load[undo](state, kindUndo, o.Name)
		m.Undo = append(m.Undo, u.command())
	}
	if c, version := load[carry](state, kindCarry, registry.MigrationName); version != 0 {
		m.Carry = &api.MigrationCarry{Running: c.Running, Note: c.Note.public()}
	}
	code := "some-shifted"
	switch {
	case !m.Joined:
		code = "not-joined"
	case m.Finished:
		code = "finished"
	case shifted == len(m.Topics):
		code = "all-shifted"
	}
	m.Summary = info(code, "shifted", shifted, "topics", len(m.Topics)).public()
	return m, state.Err()
}

func (t *topic) public(name string) api.MigrationTopic {
	n := t.Note
	switch {
	case t.Phase != "" && n.Code == "":
		n = info(t.Phase)
	case t.Phase != "":
	case t.GaveUp.Code != "":
		n = t.GaveUp
	case t.Share == 0:
		n = info("on-apache")
	case t.Share == 100:
		n = info("on-contrail")
	default:
		n = info("on-both")
	}
	return api.MigrationTopic{Name: name, Type: t.Type, Ordered: t.Ordered, Share: t.Share, Target: t.Target, Phase: t.Phase,
		Note: n.public()}
}
