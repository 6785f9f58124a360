package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/service/setting"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A risk is something that would change the applications' behavior or prevent finishing. It blocks a step until it is fixed or
// accepted.
type risk struct {
	name  string // what the operator passes to --accept
	value string // what exactly is accepted; if it changes, the risk blocks again
	note  note
}

func (r *risk) key() string { return fmt.Sprintf("%s %.6x", r.name, digestOf(r.value)) }

// weigh records the risks whose names are in accept, and returns a note for each risk. It is a blocker unless the risk is recorded.
func (s *source) weigh(risks []risk, accept []string) (notes []note) {
	for _, r := range risks {
		if slices.Contains(accept, r.name) && !slices.Contains(s.Accepted, r.key()) {
			s.Accepted = append(s.Accepted, r.key())
		}
		n := blocker(r.note.Code, "accept", r.name, "advice", "or-accept")
		if slices.Contains(s.Accepted, r.key()) {
			n = warning(r.note.Code, "advice", "accepted")
		}
		maps.Copy(n.Values, r.note.Values)
		notes = append(notes, n)
	}
	return notes
}

func lower(theirs, ours string) bool {
	a, errA := strconv.ParseInt(theirs, 10, 64)
	b, errB := strconv.ParseInt(ours, 10, 64)
	return errA != nil || errB != nil || b < a
}

func switchedOff(theirs, _ string) bool { return theirs == "true" }
func always(_, _ string) bool           { return true }

// harmful reports, for the settings that can break an application, whether a difference does. Those are the differences with
// which Contrail would reject, discard or deliver a message where Apache does not.
var harmful = map[string]func(theirs, ours string) bool{
	"messageDelayLevel": always, "priorityOrderAsc": always,
	"maxMessageSize": lower, "fileReservedTime": lower, "transactionTimeOut": lower, "transactionCheckMax": lower,
	"autoCreateTopicEnable": switchedOff, "autoCreateSubscriptionGroup": switchedOff,
	// An upgrade of Apache from version 4 to 5 makes the same change of the default.
	"transactionCheckInterval": func(theirs, ours string) bool { return lower(theirs, ours) && (theirs != "60000" || ours != "30000") },
}

// compareSettings returns the harmful differences between the settings of an Apache broker and Contrail's, and notes on the others.
func compareSettings(theirs, ours map[string]string) (risks []risk, notes []note) {
	differs := func(name, here, setting string, harms bool) {
		values := []any{"name", name, "theirs", theirs[name], "ours", here, "setting", setting}
		if harms {
			risks = append(risks, risk{name, theirs[name] + "/" + here, warning("setting-harms", values...)})
		} else {
			notes = append(notes, warning("setting-differs", values...))
		}
	}
	for _, name := range rocketmq.DifferentSettings(theirs, ours) {
		differs(name, ours[name], remoting.EquivalentSetting(name), harmful[name] != nil && harmful[name](theirs[name], ours[name]))
	}
	if name := "timerMaxDelaySec"; theirs[name] != "" && lower(theirs[name], ours[name]) {
		differs(name, ours[name], remoting.EquivalentSetting(name), true)
	}
	if name := "defaultMessageRequestMode"; theirs[name] == "POP" {
		differs(name, "PULL", "mqadmin setConsumeMode", true)
	}
	return risks, notes
}

// hidingPlaces has the settings with which Apache keeps messages where no request can count them, and the catalog's name
// for those messages.
var hidingPlaces = map[string]string{
	"popConsumerKVServiceEnable": "hidden-pops", "popConsumerKVServiceInit": "hidden-pops", "timerRocksDBEnable": "hidden-timers",
	"transRocksDBEnable": "hidden-transactions", "enableLmq": "hidden-queues",
}

func timersOff(config map[string]string) bool { return config["timerWheelEnable"] == "false" }

// blindSpots returns the places in which a broker with these settings can hold messages unseen.
func blindSpots(broker string, config map[string]string, hasTimerRecords bool) (risks []risk) {
	add := func(name, what string) {
		risks = append(risks, risk{name, config[name], warning("blind-spot", "broker", broker, "name", name, "value", config[name], "what", what)})
	}
	for _, name := range names(hidingPlaces) {
		if config[name] == "true" {
			add(name, hidingPlaces[name])
		}
	}
	if timersOff(config) && hasTimerRecords { // nothing tells which of them were delivered
		add("timerWheelEnable", "stopped-timers")
	}
	return risks
}

// topicFacts describes a topic as it is on Apache.
type topicFacts struct {
	name       string
	apache     catalog.Topic
	static     bool
	fixedOrder bool     // the name server has an order configuration for it
	shared     string   // a third cluster that has it
	unreadable bool     // a broker takes its sends, but lets no consumer read them
	forbidden  []string // groups that may not read it
	typeHere   string   // its message type in Contrail, if it exists there
}

// obstacle returns the reason why a change of permissions would not move all of the topic's clients, or why its backlog cannot be
// measured.
func (f *topicFacts) obstacle() (note, bool) {
	if kind := setting.MessageType(&f.apache); f.static || f.fixedOrder || kind == "LITE" || !slices.Contains(setting.MessageTypes, kind) {
		return blocker("unsupported-topic", "topic", f.name), true
	}
	return blocker("shared-topic", "topic", f.name, "cluster", f.shared), f.shared != ""
}

func (f *topicFacts) risks() (risks []risk) {
	if n, blocked := f.obstacle(); blocked {
		n.Values["reason"], n.Code = n.Code, "cannot-shift"
		return []risk{{"unsupported-topics", f.name, n}}
	}
	if strings.EqualFold(f.apache.Attributes["cleanup.policy"], "COMPACTION") {
		risks = append(risks, risk{"compaction", f.name, warning("compacted", "topic", f.name)})
	}
	if f.unreadable {
		risks = append(risks, risk{"permissions", f.name, warning("unreadable", "topic", f.name)})
	}
	for _, group := range f.forbidden {
		risks = append(risks, risk{"permissions", f.name + " " + group, warning("forbidden", "topic", f.name, "group", group)})
	}
	if kind := setting.MessageType(&f.apache); f.typeHere != "" && f.typeHere != kind {
		risks = append(risks, risk{"topic-type", f.name + " " + kind + " " + f.typeHere,
			warning("type-differs", "topic", f.name, "theirs", kind, "ours", f.typeHere)})
	}
	return risks
}

// stopsInPause lists the SDKs whose producers fail while a topic has no writable queue. The C++ client instead takes the route of
// the default topic, TBW102, and goes on sending to Apache with other queue numbers. gRPC producers appear as Apache's proxy.
var stopsInPause = []string{"JAVA", "GO"}

// producerRisks returns the producer groups that may send through a pause while the default topic has a route. A broker does not
// say which topics a producer uses.
func producerRisks(producers map[string][]connection) (risks []risk) {
	for _, group := range names(producers) {
		for _, c := range producers[group] {
			if !slices.Contains(stopsInPause, c.Language) {
				risks = append(risks, risk{"producers", group + " " + c.Language, warning("producer-goes-on", "group", group, "language", c.Language)})
			}
		}
	}
	return risks
}

// untracked returns the groups that choose their own queues and are not among the known readers of any topic.
func untracked(groups []reader, known []string) (found []string) {
	for _, r := range groups {
		if r.assigns() && !slices.Contains(known, r.name) && !slices.Contains(found, r.name) {
			found = append(found, r.name)
		}
	}
	return found
}

// untrackedRisks returns a risk for each untracked group. No broker knows what it reads, so a shift cannot wait for it.
func untrackedRisks(groups []string) (risks []risk) {
	for _, group := range groups {
		risks = append(risks, risk{"own-offsets", group, warning("own-offsets", "group", group)})
	}
	return risks
}
