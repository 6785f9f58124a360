package manage

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A Manager plans changes to topics and consumer groups. A plan is made from the settings that the leaders of all broker
// groups report, and changes nothing. It checks what the brokers would check, so that a batch with an invalid entry can
// be rejected before any of it is applied.
type Manager struct {
	Brokers Brokers
	// SeesGroupTopics is set if the Catalog of Brokers includes retry and dead-letter topics. A plan may then create one,
	// which lets clients find its route before the first retry.
	SeesGroupTopics bool
}

// Brokers sends requests to the leaders of the broker groups.
type Brokers interface {
	// Groups returns the named broker groups, or all of them if names is empty.
	Groups(names []string) ([]inspect.BrokerGroup, error)
	// Catalog returns at least the topics and consumer groups with the given names, or all if there are none.
	Catalog(in *inspect.BrokerGroup, only []string) (Catalog, error)
	// InspectTopics returns the named topic if it exists, or all topics if name is empty.
	InspectTopics(in *inspect.BrokerGroup, name string) ([]inspect.Topic, error)
	// PreviewOrder, PreviewExpiry and PreviewDeletion are like InspectTopics, and also set OrderRisks, Expiry and Parked, respectively.
	PreviewOrder(in *inspect.BrokerGroup, name string) ([]inspect.TopicPreview, error)
	PreviewExpiry(in *inspect.BrokerGroup, name string, keepFor time.Duration) ([]inspect.TopicPreview, error)
	PreviewDeletion(in *inspect.BrokerGroup, name string) ([]inspect.TopicPreview, error)
	// InspectGroup returns a consumer group, or the zero Group if it does not exist.
	InspectGroup(in *inspect.BrokerGroup, name string) (inspect.Group, error)
	// CreateTopicIn creates a topic. source is a broker group that already has it, or "".
	CreateTopicIn(all []inspect.BrokerGroup, source string, in *inspect.BrokerGroup, t *catalog.Topic) error
	PutTopicIn(in *inspect.BrokerGroup, t *catalog.Topic) error
	PutGroupIn(in *inspect.BrokerGroup, g *catalog.Group) error
	DeleteTopicIn(in *inspect.BrokerGroup, name string) error
	DeleteGroupIn(in *inspect.BrokerGroup, name string) error
}

// A Catalog holds a broker group's topics and consumer groups by name, without those that it keeps for itself.
type Catalog struct {
	Topics       map[string]catalog.Topic
	Groups       map[string]catalog.Group
	SystemTopics map[string]bool
	// The numbers to which the broker's limits apply. They include those that are left out.
	TopicCount, GroupCount int
}

// maxLookups is the number of names up to which a plan reads only those, instead of everything.
const maxLookups = 200

// A kind holds the existing topics or consumer groups, and the rules for changing them.
type kind[C any] struct {
	*setting.Table[C]
	name      string
	existing  map[string]map[string]C // by name and broker group
	limit     int                     // maximum number in one broker group
	counts    map[string]int          // by broker group, including those that earlier steps create
	checkName func(name string) error
	// protect, if set, returns the omitted settings that ModeReplace must not reset.
	protect func(step *Step, given Values) ([]string, error)
	// review checks the settings for one broker group, and adds warnings to step. old is nil if they are new there.
	review func(step *Step, given Values, brokerGroup string, old, next *C) error
	// note, if set, records in next the settings that the user has stated although they are defaults, and reports whether that changes next.
	note func(next *C, stated Values) bool
	// guard decides whether the whole step needs force. fromFile is false for a change that a user makes to a single name.
	guard func(step *Step, fromFile bool) error
	// put stores next. source is a broker group that already has the topic or consumer group, or "".
	put func(in *inspect.BrokerGroup, source string, old, next *C) error
}

// snapshot is the state of the cluster on which a plan is based.
type snapshot struct {
	client          Brokers
	brokerGroups    []inspect.BrokerGroup
	systemTopics    map[string]bool
	seesGroupTopics bool
	topics          kind[catalog.Topic]
	groups          kind[catalog.Group]
}

// snapshot reads at least the topics and consumer groups with the given names, or all if there are none.
func (m Manager) snapshot(only []string) (*snapshot, error) {
	// An invalid name cannot exist, but it can be too long for a request.
	if len(only) > maxLookups || slices.ContainsFunc(only, func(name string) bool { return service.CheckGroupName(name) != nil }) {
		only = nil
	}
	all, err := m.Brokers.Groups(nil)
	if err != nil {
		return nil, err
	}
	s := &snapshot{client: m.Brokers, brokerGroups: all, systemTopics: map[string]bool{}, seesGroupTopics: m.SeesGroupTopics}
	s.topics, s.groups = s.topicKind(), s.groupKind()
	for i := range all {
		one, err := m.Brokers.Catalog(&all[i], only)
		if err != nil {
			return nil, err
		}
		maps.Copy(s.systemTopics, one.SystemTopics)
		s.topics.add(all[i].Name, one.Topics, one.TopicCount)
		s.groups.add(all[i].Name, one.Groups, one.GroupCount)
	}
	return s, nil
}

func (k *kind[C]) add(brokerGroup string, found map[string]C, count int) {
	if k.existing == nil {
		k.existing, k.counts = map[string]map[string]C{}, map[string]int{}
	}
	k.counts[brokerGroup] = count
	for name, c := range found {
		if k.existing[name] == nil {
			k.existing[name] = map[string]C{}
		}
		k.existing[name][brokerGroup] = c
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

// PlanApply returns one step for each entry of a request. An invalid entry gets a step with an Error.
// Consumer groups come first, so that their retry limits apply as soon as messages arrive.
func (m Manager) PlanApply(r *ApplyDefinitions) ([]Step, error) {
	var names []string
	for i := range r.Topics {
		names = append(names, r.Topics[i].Name)
	}
	for i := range r.Groups {
		names = append(names, r.Groups[i].Name)
	}
	s, err := m.snapshot(names)
	if err != nil {
		return nil, err
	}
	steps := append(planAll(s, &s.groups, r.Groups, r.Mode), planAll(s, &s.topics, r.Topics, r.Mode)...)
	rejectRepeats(steps)
	return steps, nil
}

func planAll[C any, D Definition](s *snapshot, k *kind[C], all []D, mode string) []Step {
	steps := make([]Step, len(all))
	for i := range all {
		given := ValuesOf(&all[i])
		steps[i].ResourceChange = ResourceChange{Kind: k.name, Name: given["name"], Index: i, Action: ActionUpdate}
		if err := k.plan(&steps[i], s.brokerGroups, given, mode); err != nil {
			steps[i].Error, steps[i].Fields, steps[i].Pending = err.Error(), parse.FieldErrors(err), nil
		}
	}
	return steps
}

func rejectRepeats(steps []Step) {
	seen := map[[2]string]bool{}
	for i := range steps {
		key := [2]string{steps[i].Kind, steps[i].Name}
		if seen[key] {
			steps[i].Error, steps[i].Missing = "it is listed more than once", false
		}
		seen[key] = true
	}
}

var (
	errMissing = errors.New("it does not exist")
	errExists  = parse.InField("name", errors.New("it already exists"))
)

// plan fills in the step for one definition.
func (k *kind[C]) plan(step *Step, all []inspect.BrokerGroup, given Values, mode string) error {
	have, source := k.existing[step.Name], ""
	var badName, taken error
	if len(have) == 0 {
		step.Action, badName = ActionCreate, parse.InField("name", k.checkName(step.Name))
	} else {
		source = slices.Min(slices.Collect(maps.Keys(have)))
		if mode == ModeCreate {
			taken = errExists
		}
	}
	targets, err := targetsOf(all, have, given, mode)
	if err = parse.Join(badName, err); err != nil {
		base, exists := have[source]
		if !exists {
			base = k.Default(step.Name)
		}
		_, badSettings := k.With(base, given)
		return parse.Join(err, badSettings, taken)
	}
	stated, fromFile := maps.Clone(given), mode == ModeMerge || mode == ModeReplace
	if err := k.addDefaults(step, given, mode); err != nil {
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
			base = k.Default(step.Name)
		}
		next, err := k.With(base, given)
		if err != nil {
			return parse.Join(err, taken)
		}
		// A spreadsheet lists every default, and a file that is applied again must change nothing.
		isChosen := !fromFile || mode == ModeReplace && source == ""
		isNoted := k.note != nil && isChosen && k.note(&next, stated)
		if exists && !isNoted && maps.Equal(k.Values(&base), k.Values(&next)) {
			continue
		}
		if err := k.review(step, given, name, olds[name], &next); err != nil {
			return err
		}
		if !exists {
			k.counts[name]++
			if k.counts[name] > k.limit {
				return fmt.Errorf("%s would exceed its limit of %d %ss", name, k.limit, k.name)
			}
		}
		k.noteChanges(step, &base, &next, source == "")
		nexts[name], step.Pending = &next, append(step.Pending, name)
	}
	// A creation that failed midway may be repeated, as long as it changes nothing where it succeeded.
	if mode == ModeCreate && source != "" && (len(step.Settings) > 0 || len(step.Pending) == 0) {
		step.Settings, step.Warnings, step.Expiry, step.NeedsForce = nil, nil, nil, false
		return errExists
	}
	if source != "" && len(targets) > len(have) {
		step.Settings = append(step.Settings, SettingChange{Name: "brokerGroups",
			From: strings.Join(slices.Sorted(maps.Keys(have)), ","), To: strings.Join(targets, ",")})
	}
	if len(step.Pending) == 0 {
		step.Action = ActionNone
	}
	step.Apply = func(name string) error { return k.put(named(all, name), source, olds[name], nexts[name]) }
	return k.guard(step, fromFile)
}

// targetsOf returns the sorted names of the broker groups that have the topic or consumer group after the change.
func targetsOf[C any](all []inspect.BrokerGroup, have map[string]C, given Values, mode string) ([]string, error) {
	if mode == ModeUpdate && len(have) == 0 {
		return nil, errMissing
	}
	wanted := setting.List(given["brokerGroups"])
	for _, name := range wanted {
		if named(all, name) == nil {
			return nil, parse.InField("brokerGroups", fmt.Errorf("broker group %.100q is not in this cluster; it has %s", name,
				strings.Join(GroupNames(all), ", ")))
		}
	}
	if len(wanted) == 0 && mode != ModeUpdate {
		wanted = GroupNames(all)
	}
	return Union(wanted, slices.Collect(maps.Keys(have))), nil
}

// addDefaults adds to given the default of each setting that mode resets.
func (k *kind[C]) addDefaults(step *Step, given Values, mode string) error {
	defaults, varies := k.Defaults(), setting.List(given["varies"])
	for _, name := range varies {
		if _, ok := defaults[name]; !ok {
			return fmt.Errorf("invalid varies %.40q: must be the name of a setting", name)
		}
	}
	if mode == ModeReplace && k.protect != nil {
		kept, err := k.protect(step, given)
		if err != nil {
			return err
		}
		varies = append(varies, kept...)
	}
	for name, text := range defaults {
		if _, ok := given[name]; !ok && mode == ModeReplace && !isQueueCount(name) && !slices.Contains(varies, name) {
			given[name] = text
		}
	}
	return nil
}

// noteChanges adds the differences between old and next to step. If isNew is set, old holds the defaults.
func (k *kind[C]) noteChanges(step *Step, old, next *C, isNew bool) {
	from, to := k.Values(old), k.Values(next)
	if from[readQueues] == from[queues] && to[readQueues] == to[queues] {
		delete(to, readQueues)
	}
	for _, s := range k.Settings {
		was := from[s.Name]
		if now, ok := to[s.Name]; !ok || was == now && !(isNew && s.Name == queues) {
			continue
		}
		if isNew && s.Unset != nil && s.Unset(next) {
			continue
		}
		if isNew {
			was = ""
		}
		i := slices.IndexFunc(step.Settings, func(c SettingChange) bool { return c.Name == s.Name })
		if i < 0 {
			step.Settings = append(step.Settings, SettingChange{Name: s.Name, From: was, To: to[s.Name]})
		} else if !slices.Contains(step.Settings[i].olds(), was) {
			step.Settings[i].From += " / " + was
		}
	}
}

func warn(step *Step, codes ...string) {
	for _, code := range codes {
		if !slices.Contains(step.Warnings, code) {
			step.Warnings = append(step.Warnings, code)
		}
	}
}
