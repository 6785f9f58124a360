package teams

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestSourcesAreReviewed(t *testing.T) {
	reviewed := strings.Fields(`Broker Flow Cluster Operator ReadTrail TrailKeepFor Alerts Post Reports People Provider Mapping Access Registry Audit
		Controls Ranges Static Metrics Findings Flows TestReceiver ReplayRule DeliverReplay Migration Omitted StoredBetween HeavyQueryLimit LocalMetrics
		Heap BasePath HTTPSOnly Hosts TraceURL NoChanges Log Version Served Reported Manual Unreached External Unready MissingTopic
		ApplicationSource Backlog ExternalFull ExpectDeadLetter`)
	for field := range reflect.TypeFor[sources.Options]().Fields() {
		if !slices.Contains(reviewed, field.Name) {
			t.Errorf("Options.%s is new: if it returns names or contents, wrap it in Restrict and masked.Sources", field.Name)
		}
	}
}

// notPersonnel lets every user read everything but the topic wages.
type notPersonnel struct{ sources.People }

func (notPersonnel) Policies(_, _, resource string, _ netip.Addr) (allowed, denied sources.Rights) {
	if resource != "wages" {
		allowed = sources.RightRead
	}
	return allowed, 0
}

// formerReader has consumer groups that read the topic bills. The group mixed used to read wages too.
type formerReader struct{ sources.Broker }

func (formerReader) InspectGroup(name string) (inspect.Group, bool) {
	g := inspect.Group{Name: name, Queues: []inspect.GroupQueue{{Topic: "bills"}}}
	if name == "mixed" {
		g.Queues = append(g.Queues, inspect.GroupQueue{Topic: "wages", Unsubscribed: true})
	}
	return g, true
}

func billingScope() *TeamScope {
	return &TeamScope{user: &sources.User{Name: "bill", Restricted: true, Teams: []string{"payments"}}, people: notPersonnel{},
		registry: sources.NoRegistry{}, broker: formerReader{}}
}

func TestRuleFieldsAreScoped(t *testing.T) {
	reviewed := strings.Fields(`Name Type BuiltIn Signal Finding Event Tag Window Within OtherTopic OtherTag KeyPrefix Group Topic Team
		Threshold Hold Severity Off Title FirstStep IDField OtherIDField`)
	for field := range reflect.TypeFor[policy.Rule]().Fields() {
		if !slices.Contains(reviewed, field.Name) {
			t.Errorf("policy.Rule.%s is new: if it can name a topic or group, handle it in CheckRule and foreignRule", field.Name)
		}
	}
}

func TestForeignRuleMasksHiddenNames(t *testing.T) {
	scope := billingScope()
	for rule, want := range map[policy.Rule]policy.Rule{
		{Topic: "bills", Tag: "paid", OtherTopic: "wages"}: {Topic: "bills", Tag: "paid", OtherTopic: "…"},
		{Topic: "wages", Tag: "bonus", Group: "billing"}:   {Topic: "…", Tag: "…", Group: "billing"},
		{Group: "bill*wages", Team: "payments"}:            {Group: "…", Team: "payments"},
		{Team: "personnel"}:                                {Team: "…"},
	} {
		if got := scope.foreignRule(rule); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestAlertHidesDeadLettersOfHiddenTopics(t *testing.T) {
	scope := billingScope()
	for _, c := range []struct {
		group, topic string
		want         int
	}{{"mixed", "bills", 1}, {"mixed", "wages", 0}, {"mixed", "", 0}, {"billing", "", 1}, {"billing", "wages", 0}} {
		a := engine.Alert{Labels: map[string]string{GroupLabel: c.group},
			Frozen: &engine.Frozen{Examples: []engine.Example{{Topic: "%DLQ%" + c.group, Keys: "key"}}}}
		if c.topic != "" {
			a.Labels[TopicLabel] = c.topic
		}
		if !scope.restrictAlert(&a, nil) || len(a.Frozen.Examples) != c.want {
			t.Errorf("%+v: got the examples %+v", c, a.Frozen.Examples)
		}
	}
}

func TestAlertAboutAStepNeedsBothTopics(t *testing.T) {
	for next, want := range map[string]bool{"payments/paid": true, "wages": false} {
		a := engine.Alert{Labels: map[string]string{TopicLabel: "bills"},
			Episode: &engine.Episode{Code: findings.StepStopped, Values: map[string]string{"topic": "bills", "next": next}}}
		if billingScope().restrictSubject(&a) != want {
			t.Errorf("with %s, the alert must be visible: %t", next, want)
		}
	}
}

func TestAlertOnTwoTopicsNeedsBoth(t *testing.T) {
	scope := billingScope()
	for other, want := range map[string]bool{"payments": true, "wages": false} {
		a := engine.Alert{Labels: map[string]string{TopicLabel: "bills"},
			User: &engine.UserRule{Rule: policy.Rule{Type: "trail", Event: "unmatched", Topic: "bills", OtherTopic: other}}}
		event := trail.Event{Topic: "bills", Detail: map[string]string{"otherTopic": other}}
		if scope.restrictAlert(&a, nil) != want || scope.seesEvent(&event) != want {
			t.Errorf("with %s, the alert and its event must be visible: %t", other, want)
		}
	}
}
