//go:build injectbugs

package simulation

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/state/entry"
)

// injection is a configuration with a deliberate bug, and the number of seeds within which the simulator must find it.
type injection struct {
	name   string
	seeds  uint64
	config Config
}

func bug(b inject.Bug) Config { return Config{Bug: inject.Switch{Bug: b}} }

func bugFor(b inject.Bug, k entry.Kind) Config {
	return Config{Bug: inject.Switch{Bug: b, Kind: uint8(k)}}
}

func focused(f Focus, c Config) Config {
	c.Focus = f
	return c
}

// Each seed limit is about three times the number of seeds that the bug needed when it was added.
var injections = []injection{
	{"answered before the sync", 10, bug(inject.AckBeforeSync)},
	{"vote told before its hard state is synced", 10,
		focused(FocusVotes, bug(inject.VoteBeforeSync))},
	{"hard state not written", 10, bug(inject.ForgetVote)},
	{"entry applied twice", 5, bug(inject.ApplyTwice)},
	{"a committed change of members not written down", 200,
		focused(FocusMembers, bug(inject.ForgetMembers))},
	{"offsets given before the no-op was applied", 10, bug(inject.LeadWithoutNoOp)},
	{"entries shown past the commit index", 20, bug(inject.ReadPastCommit)},
	{"offsets of a lost term gone on with", 130, focused(FocusLeaders, bug(inject.KeepNextOffsets))},
	{"a voted-out leader still answers", 10, bug(inject.ServeAfterDefeat)},
	{"an uncertain outcome answered as stored", 30, bug(inject.AnswerUncertain)},
	{"commits kept that never got into the log", 40, bug(inject.KeepNoted)},
	{"newest entry dropped at a restart", 10, bug(inject.DropTail)},
	{"retention drops what no checkpoint covers", 10, focused(FocusSaves, bug(inject.DropUnsaved))},
	{"votes before it has again what it lost", 10,
		focused(FocusCorruption, bug(inject.VoteUnrepaired))},
	{"damage served or cut", 20, focused(FocusCorruption, bug(inject.TrustDamage))},
	{"snapshot installed unchecked", 10, focused(FocusSnapshots, bug(inject.TrustIncoming))},
	{"install without its marker", 130, focused(FocusSnapshots, bug(inject.ForgetMarker))},
	{"checkpoint not synced", 10, Config{ForgetSync: "checkpoint"}},
	{"segments not synced", 10, Config{ForgetSync: "next.prepared"}},
	{"received segments not synced", 120, Config{ForgetSync: "incoming/", Focus: FocusSnapshots}},
	{"folders not synced", 10, Config{ForgetDir: true}},
	{"offsets read without asking whether one still leads", 40, Config{SkipBarrier: true, Focus: FocusLeaders}},
	{"a new leader begins without queue locks", 10, focused(FocusLocks, bug(inject.ForgetLocks))},
	{"messages fired past one that is on its way", 30, focused(FocusTimers, bug(inject.FireFormed))},
	{"a fire whose cursor is not checked", 150, focused(FocusTimers, bug(inject.FireAgain))},
	{"messages fired before the leader's clock says so", 10, focused(FocusTimers, bug(inject.FireEarly))},
	{"a cancel answered before it is applied", 10,
		focused(FocusTimers, bugFor(inject.AnswerFormed, entry.KindTimerCancel))},
	{"cancelled messages forgotten at a restart", 20,
		focused(FocusTimers, bugFor(inject.Forget, entry.KindTimerCancel))},
	{"a due time of the past kept", 10, focused(FocusTimers, bug(inject.KeepDue))},
	{"parked messages stored again unchecked", 10, focused(FocusParked, bug(inject.TrustParked))},
	{"a reparked message not parked again", 110, focused(FocusTimers, bug(inject.DropReparked))},
	{"a transaction ended without asking whether it is open", 20,
		focused(FocusTxns, bugFor(inject.Unasked, entry.KindTxnEnd))},
	{"a committed message stored without the end", 10, focused(FocusTxns, bugFor(inject.Bare, entry.KindTxnEnd))},
	{"an end stored without the committed message", 10, focused(FocusTxns, bugFor(inject.Alone, entry.KindTxnEnd))},
	{"an end answered before it is applied", 10, focused(FocusTxns, bugFor(inject.AnswerFormed, entry.KindTxnEnd))},
	{"decisions forgotten at a restart", 10, focused(FocusTxns, bugFor(inject.Forget, entry.KindTxnEnd))},
	{"a check made before it is counted", 10, focused(FocusTxns, bugFor(inject.AnswerFormed, entry.KindTxnCheck))},
	{"a check counted that was made for another one", 50,
		focused(FocusTxns, bugFor(inject.Unasked, entry.KindTxnCheck))},
	{"a transaction committed into a topic that is gone", 50, focused(FocusTxns, bug(inject.DropGone))},
	{"a half message stored again unchecked", 130, focused(FocusTxns, bug(inject.TrustStored))},
	{"an end refused by who may have been replaced", 80, focused(FocusTxns, bug(inject.RefuseStale))},
	{"a message sent back again", 10, focused(FocusBacks, bugFor(inject.Unasked, entry.KindSentBack))},
	{"a copy stored without the record that it was sent back", 10,
		focused(FocusBacks, bugFor(inject.Bare, entry.KindSentBack))},
	{"a record that a message was sent back without its copy", 10,
		focused(FocusBacks, bugFor(inject.Alone, entry.KindSentBack))},
	{"sent back as answered, before it is applied", 10,
		focused(FocusBacks, bugFor(inject.AnswerFormed, entry.KindSentBack))},
	{"what was sent back forgotten at a restart", 30, focused(FocusBacks, bugFor(inject.Forget, entry.KindSentBack))},
	{"dead letters that go with their segment", 30,
		focused(FocusLetters, bug(inject.DropLetters))},
	{"a lease given before it is applied", 10, focused(FocusLeases, bugFor(inject.AnswerFormed, entry.KindPopLease))},
	{"what another one got in between leased again", 30,
		focused(FocusLeases, bugFor(inject.Unasked, entry.KindPopLease))},
	{"an ack answered before it is applied", 10, focused(FocusLeases, bugFor(inject.AnswerFormed, entry.KindPopAck))},
	{"an ack taken whatever it is of", 30, focused(FocusLeases, bugFor(inject.Unasked, entry.KindPopAck))},
	{"a change answered before it is applied", 20,
		focused(FocusLeases, bugFor(inject.AnswerFormed, entry.KindPopChange))},
	{"revived without asking what was acknowledged meanwhile", 30,
		focused(FocusLeases, bugFor(inject.Unasked, entry.KindPopRevive))},
	{"a copy stored without its revival", 10, focused(FocusLeases, bugFor(inject.Bare, entry.KindPopRevive))},
	{"a revival without its copy", 10, focused(FocusLeases, bugFor(inject.Alone, entry.KindPopRevive))},
	{"leases forgotten at a restart", 10, focused(FocusLeases, bugFor(inject.Forget, entry.KindPopLease))},
	{"an offset reset beside what rests on leases", 15, focused(FocusLeases, bug(inject.ResetBeside))},
	{"an ordered batch given while another one has time left", 30,
		focused(FocusOrdered, bugFor(inject.Unasked, entry.KindPopLease))},
	{"an ordered batch given before it is applied", 10,
		focused(FocusOrdered, bugFor(inject.AnswerFormed, entry.KindPopLease))},
	{"an ordered batch given again by the group's place alone", 130, focused(FocusOrdered, bug(inject.PlanByPlace))},
	{"ordered batches forgotten at a restart", 30, focused(FocusOrdered, bugFor(inject.Forget, entry.KindPopLease))},
	{"messages of low priority popped while others wait in a queue that is being popped", 10,
		Config{PassOver: true, Focus: FocusPriorities}},
	{"lite topics expire by each member's own clock", 10,
		focused(FocusLite, bug(inject.ExpireByClock))},
	{"offsets of lite topics of a lost term gone on with", 100,
		focused(FocusLite, bug(inject.KeepForming))},
	{"a member that lost its disk let in under its old id, and not asked for the bootstrap", 120,
		Config{NoVet: true, Bug: inject.Switch{Bug: inject.BootstrapUnasked}}},
}

// TestInjectedBugsAreFound checks that the simulator detects each injected bug. The seed that detects a bug is also run
// without the bug, and must then pass.
func TestInjectedBugsAreFound(t *testing.T) {
	for _, in := range injections {
		t.Run(in.name, in.find)
	}
}

func (in *injection) find(t *testing.T) {
	for seed := range in.seeds {
		c := in.config
		c.Seed = seed + 1
		r := Run(c)
		if r.Violation == "" {
			continue
		}
		t.Logf("seed %d: %.200s", c.Seed, r.Violation)
		if clean := Run(Config{Seed: c.Seed, Focus: c.Focus}); clean.Violation != "" {
			t.Errorf("seed %d also fails without the bug: %s", c.Seed, clean.Violation)
		}
		return
	}
	t.Errorf("not found in %d seeds", in.seeds)
}
