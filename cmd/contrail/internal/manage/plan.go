// Package manage plans changes to topics and consumer groups for the console's API.
//
// A plan is made from the settings that the leaders of all broker groups report, and changes nothing. It checks what
// the brokers would check, so that a batch with an invalid entry can be rejected before any of it is applied. The steps
// of a plan send the same requests as the commands, through package admin. The package starts no goroutines.
package manage

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/rocketmq"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/definition"
	"github.com/contrailmq/contrail/ui/server"
)

// Manager implements server.Definer.
type Manager struct{ Client admin.Client }

// A setting is one field of a definition, with its place in the broker's configuration C.
type setting[C any] struct {
	name string
	get  func(*C) string // returns the value in its canonical spelling
	set  func(*C, string) error
}

// A kind holds the existing topics or consumer groups, and the rules for changing them.
type kind[C any] struct {
	name      string
	settings  []setting[C]
	existing  map[string]map[string]C // by name and broker group
	limit     int                     // maximum number in one broker group
	counts    map[string]int          // by broker group, including those that earlier steps create
	initial   func(name string) C
	clone     func(C) C
	checkName func(name string) error
	// review checks the settings for one broker group, and adds warnings to step. old is nil if they are new there.
	review func(step *server.Step, given definition.Values, brokerGroup string, old, next *C) error
	// put stores next. source is a broker group that already has the topic or consumer group, or "".
	put func(in *inspect.BrokerGroup, source string, old, next *C) error
}

// snapshot is the state of the cluster on which a plan is based.
type snapshot struct {
	client       admin.Client
	brokerGroups []inspect.BrokerGroup
	systemTopics map[string]bool
	topics       kind[catalog.Topic]
	groups       kind[catalog.Group]
}

func (m Manager) snapshot() (*snapshot, error) {
	all, err := m.Client.Groups(nil)
	if err != nil {
		return nil, err
	}
	s := &snapshot{client: m.Client, brokerGroups: all, systemTopics: map[string]bool{}}
	s.topics, s.groups = s.topicKind(), s.groupKind()
	for i := range all {
		one := rocketmq.NewSettings()
		if err := one.Add(all[i].Name, func(code int32) ([]byte, error) { return admin.RequestGroup(&all[i], code, nil) }); err != nil {
			return nil, err
		}
		maps.Copy(s.systemTopics, one.System)
		s.topics.add(all[i].Name, one.Topics)
		s.groups.add(all[i].Name, one.Groups)
	}
	return s, nil
}

func (k *kind[C]) add(brokerGroup string, found map[string]*rocketmq.Merged[C]) {
	if k.existing == nil {
		k.existing, k.counts = map[string]map[string]C{}, map[string]int{}
	}
	k.counts[brokerGroup] = len(found)
	for name, c := range found {
		if k.existing[name] == nil {
			k.existing[name] = map[string]C{}
		}
		k.existing[name][brokerGroup] = c.Value
	}
}

func named(all []inspect.BrokerGroup, name string) *inspect.BrokerGroup {
	for i := range all {
		if all[i].Name == name {
			return &all[i]
		}
	}
	return nil
}

// PlanApply implements server.Definer. Consumer groups come first, so that their retry limits apply as soon as messages
// arrive.
func (m Manager) PlanApply(r *api.ApplyDefinitions) ([]server.Step, error) {
	s, err := m.snapshot()
	if err != nil {
		return nil, err
	}
	steps := append(planAll(s, &s.groups, r.Groups, r.Mode), planAll(s, &s.topics, r.Topics, r.Mode)...)
	rejectRepeats(steps)
	return steps, nil
}

func planAll[C any, D definition.Definition](s *snapshot, k *kind[C], all []D, mode string) []server.Step {
	steps := make([]server.Step, len(all))
	for i := range all {
		given := definition.ValuesOf(&all[i])
		steps[i].ResourceChange = api.ResourceChange{Kind: k.name, Name: given["name"], Index: i, Action: api.ActionUpdate}
		if err := k.plan(&steps[i], s.brokerGroups, given, mode); err != nil {
			steps[i].Error, steps[i].Pending = err.Error(), nil
		}
	}
	return steps
}

func rejectRepeats(steps []server.Step) {
	seen := map[[2]string]bool{}
	for i := range steps {
		key := [2]string{steps[i].Kind, steps[i].Name}
		if seen[key] {
			steps[i].Error, steps[i].Missing = "it is listed more than once", false
		}
		seen[key] = true
	}
}

var errMissing = errors.New("it does not exist")

// plan fills in the step for one definition.
func (k *kind[C]) plan(step *server.Step, all []inspect.BrokerGroup, given definition.Values, mode string) error {
	have, source := k.existing[step.Name], ""
	if len(have) > 0 {
		source = slices.Min(slices.Collect(maps.Keys(have)))
	} else {
		step.Action = api.ActionCreate
		if err := k.checkName(step.Name); err != nil {
			return err
		}
	}
	targets, err := targetsOf(all, have, given, mode)
	if err != nil {
		return err
	}
	if err := k.addDefaults(given, mode); err != nil {
		return err
	}
	olds, nexts := map[string]*C{}, map[string]*C{}
	for _, name := range targets {
		base, exists := have[name]
		switch {
		case exists:
			olds[name] = &base
		case source != "":
			base = have[source]
		default:
			base = k.initial(step.Name)
		}
		next, err := k.with(base, given)
		if err != nil {
			return err
		}
		if exists && maps.Equal(k.values(&base), k.values(&next)) {
			continue
		}
		if err := k.review(step, given, name, olds[name], &next); err != nil {
			return err
		}
		if !exists {
			if k.counts[name]++; k.counts[name] > k.limit {
				return fmt.Errorf("%s would exceed its limit of %d %ss", name, k.limit, k.name)
			}
		}
		k.noteChanges(step, &base, &next, source == "")
		nexts[name], step.Pending = &next, append(step.Pending, name)
	}
	// A creation that failed midway may be repeated, as long as it changes nothing where it succeeded.
	if mode == api.ModeCreate && source != "" && (len(step.Settings) > 0 || len(step.Pending) == 0) {
		step.Settings, step.Warnings, step.NeedsForce = nil, nil, false
		return errors.New("it already exists")
	}
	if source != "" && len(targets) > len(have) {
		step.Settings = append(step.Settings, api.SettingChange{Name: "brokerGroups",
			From: strings.Join(slices.Sorted(maps.Keys(have)), ","), To: strings.Join(targets, ",")})
	}
	if len(step.Pending) == 0 {
		step.Action = api.ActionNone
	}
	step.Apply = func(name string) error { return k.put(named(all, name), source, olds[name], nexts[name]) }
	return nil
}

// targetsOf returns the sorted names of the broker groups that have the topic or consumer group after the change.
func targetsOf[C any](all []inspect.BrokerGroup, have map[string]C, given definition.Values, mode string) ([]string, error) {
	if mode == api.ModeUpdate && len(have) == 0 {
		return nil, errMissing
	}
	wanted := definition.List(given["brokerGroups"])
	for _, name := range wanted {
		if named(all, name) == nil {
			return nil, fmt.Errorf("broker group %.100q is not in this cluster; it has %s", name,
				strings.Join(admin.GroupNames(all), ", "))
		}
	}
	if len(wanted) == 0 && mode != api.ModeUpdate {
		wanted = admin.GroupNames(all)
	}
	return admin.Union(wanted, slices.Collect(maps.Keys(have))), nil
}

// addDefaults adds to given the default of each setting that mode resets.
func (k *kind[C]) addDefaults(given definition.Values, mode string) error {
	defaults, varies := k.values(new(k.initial(""))), definition.List(given["varies"])
	for _, name := range varies {
		if _, ok := defaults[name]; !ok {
			return fmt.Errorf("invalid varies %.40q: must be the name of a setting", name)
		}
	}
	for name, text := range defaults {
		if _, ok := given[name]; !ok && mode == api.ModeReplace && !isQueueCount(name) && !slices.Contains(varies, name) {
			given[name] = text
		}
	}
	return nil
}

// with returns a copy of c with the given settings. It validates only values that change, so that settings which
// other tools have stored outside the valid range do not block other changes.
func (k *kind[C]) with(c C, given definition.Values) (C, error) {
	c = k.clone(c)
	for _, s := range k.settings {
		if text, ok := given[s.name]; ok && text != s.get(&c) {
			if err := s.set(&c, text); err != nil {
				return c, fmt.Errorf("invalid %s %.60q: %w", s.name, text, err)
			}
		}
	}
	return c, nil
}

func (k *kind[C]) values(c *C) definition.Values {
	out := definition.Values{}
	for _, s := range k.settings {
		out[s.name] = s.get(c)
	}
	return out
}

// noteChanges adds the differences between old and next to step. If isNew is set, old holds the defaults.
func (k *kind[C]) noteChanges(step *server.Step, old, next *C, isNew bool) {
	from, to := k.values(old), k.values(next)
	if from[readQueues] == from[queues] && to[readQueues] == to[queues] {
		delete(to, readQueues)
	}
	for _, s := range k.settings {
		was := from[s.name]
		if now, ok := to[s.name]; !ok || was == now && !(isNew && s.name == queues) {
			continue
		}
		if isNew {
			was = ""
		}
		i := slices.IndexFunc(step.Settings, func(c api.SettingChange) bool { return c.Name == s.name })
		if i < 0 {
			step.Settings = append(step.Settings, api.SettingChange{Name: s.name, From: was, To: to[s.name]})
		} else if !slices.Contains(strings.Split(step.Settings[i].From, " / "), was) {
			step.Settings[i].From += " / " + was
		}
	}
}

func warn(step *server.Step, code string) {
	if !slices.Contains(step.Warnings, code) {
		step.Warnings = append(step.Warnings, code)
	}
}
