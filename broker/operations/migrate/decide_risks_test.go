package migrate

import (
	"testing"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

func TestHarmfulSettingsBlock(t *testing.T) {
	for _, c := range []struct{ name, theirs, ours, want string }{
		{"messageDelayLevel", "1s 2h 1d", "1s 2h", "setting-harms!"}, {"messageDelayLevel", "1s 1d", "1s 24h", ""},
		{"maxMessageSize", "8000", "4000", "setting-harms!"}, {"maxMessageSize", "4000", "8000", "setting-differs"},
		{"fileReservedTime", "168", "72", "setting-harms!"}, {"fileReservedTime", "48", "72", "setting-differs"},
		{"timerMaxDelaySec", "900", "600", "setting-harms!"}, {"timerMaxDelaySec", "600", "900", ""},
		{"transactionCheckMax", "100", "15", "setting-harms!"}, {"transactionTimeOut", "60000", "6000", "setting-harms!"},
		{"transactionCheckInterval", "120000", "30000", "setting-harms!"}, {"transactionCheckInterval", "60000", "30000", "setting-differs"},
		{"autoCreateTopicEnable", "true", "false", "setting-harms!"}, {"autoCreateTopicEnable", "false", "true", "setting-differs"},
		{"defaultMessageRequestMode", "POP", "", "setting-harms!"},
	} {
		risks, notes := compareSettings(map[string]string{c.name: c.theirs}, map[string]string{c.name: c.ours})
		if got := codes(append(new(source).weigh(risks, nil), notes...)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestAcceptanceCoversOneValue(t *testing.T) {
	var src source
	for _, c := range []struct{ size, accept, want string }{
		{"8", "other", "setting-harms!"}, {"8", "maxMessageSize", "setting-harms"}, {"8", "", "setting-harms"}, {"9", "", "setting-harms!"},
	} {
		risks, _ := compareSettings(map[string]string{"maxMessageSize": c.size}, map[string]string{"maxMessageSize": "4"})
		if got := codes(src.weigh(risks, []string{c.accept})); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestTopicRisks(t *testing.T) {
	with := func(name, value string) catalog.Topic {
		return catalog.Topic{Attributes: map[string]string{name: value}}
	}
	for _, c := range []struct {
		topicFacts
		want string
	}{
		{topicFacts{typeHere: "NORMAL"}, ""}, {topicFacts{static: true}, "cannot-shift!"}, {topicFacts{fixedOrder: true}, "cannot-shift!"},
		{topicFacts{shared: "third"}, "cannot-shift!"}, {topicFacts{apache: with(catalog.MessageType, "LITE")}, "cannot-shift!"},
		{topicFacts{apache: with("cleanup.policy", "COMPACTION")}, "compacted!"},
		{topicFacts{apache: with(catalog.MessageType, "FIFO"), typeHere: "NORMAL"}, "type-differs!"},
		{topicFacts{unreadable: true, forbidden: []string{"g"}}, "unreadable! forbidden!"},
	} {
		if got := codes(new(source).weigh(c.risks(), nil)); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlyKnownProducersAreTrustedToPause(t *testing.T) {
	risks := producerRisks(map[string][]connection{"a": {{Language: "JAVA"}, {Language: "GO"}}, "b": {{Language: "CPP"}}, "c": {{Language: "DOTNET"}}})
	if len(risks) != 2 || risks[0].note.Values["group"] != "b" || risks[1].note.Values["group"] != "c" {
		t.Errorf("got %+v", risks)
	}
}

func TestAGroupWithItsOwnOffsetsBlocks(t *testing.T) {
	running := []connection{{ID: "c"}}
	groups := []reader{
		{name: "flink", Clients: running}, {name: "flink", Clients: running}, // on two brokers
		{name: "commits", Clients: running}, {name: "offline"},
		{name: "subscribes", Clients: running, Subscriptions: map[string]struct{}{"t": {}}},
	}
	found := untracked(groups, []string{"commits"})
	var src source
	if got := codes(src.weigh(untrackedRisks(found), nil)); got != "own-offsets!" || found[0] != "flink" {
		t.Fatalf("got %q for %v", got, found)
	}
	src.weigh(untrackedRisks(found), []string{"own-offsets"})
	if got := codes(src.weigh(untrackedRisks([]string{"flink", "new"}), nil)); got != "own-offsets own-offsets!" {
		t.Errorf("after accepting one group: got %q", got)
	}
}
