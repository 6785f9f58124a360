package shard

import "testing"

// Two halves of the clients that take turns come into one entry, and stay there.
func TestTurnsBecomeOneEntry(t *testing.T) {
	g := newBatching(true)
	if g.shouldWait(8, 0, 1_000_000) {
		t.Fatal("the first messages wait for nobody")
	}
	g.recordEntry(8, 1_000_000)
	if !g.shouldWait(8, 1, 1_000_100) {
		t.Fatal("the other half does not wait while an entry is on its way")
	}
	for now := int64(1_002_000); now < 1_100_000; now += 3000 {
		g.completed(8, 8, now)
		if !g.shouldWait(8, 0, now) || !g.shouldWait(12, 0, now+300) {
			t.Fatal("nobody waits for those that were answered just now")
		}
		if g.shouldWait(16, 0, now+400) {
			t.Fatal("all are there, and it is waited")
		}
		g.recordEntry(16, now+400)
	}
}

// Who sends without regard to answers is hardly held up: waits are in vain, and become rare. rate is of messages in a
// ms; an entry that is waited for takes half a ms longer than maxSpacing, and where nobody waits the next one is formed
// after that.
func TestWaitsInVainBecomeRare(t *testing.T) {
	for _, rate := range []int64{1, 10, 200} {
		g, now, sent, waits := newBatching(true), int64(1_000_000), int64(0), 0
		const entries = 20_000
		pending := func() int { return int(now*rate/1000 - sent) }
		for range entries {
			held := pending()
			g.recordEntry(held, now)
			sent += int64(held)
			now += maxSpacing
			if !g.shouldWait(pending(), 1, now) {
				continue
			}
			now += 500
			g.completed(held, pending(), now)
			for waits++; g.shouldWait(pending(), 0, now); {
				now += 100
			}
		}
		if waits == 0 || waits > entries/100 {
			t.Errorf("%d messages in a ms: %d of %d entries waited, want a few", rate, waits, entries)
		}
	}
}

// While it is not waited for answers entries lie three times as far apart as one takes, and 4 ms at most.
func TestEntriesLieApart(t *testing.T) {
	for took, apart := range map[int64]int64{300: 900, 900: 2700, 1500: maxSpacing, 9000: maxSpacing} {
		g := newBatching(true)
		g.backoffLeft, g.formed = maxBackoff, 1_000_000
		g.completed(3, 2, 1_000_000+took)
		g.recordEntry(5, 2_000_000)
		if !g.shouldWait(2, 1, 2_000_000+apart-1) || g.shouldWait(2, 1, 2_000_000+apart) {
			t.Errorf("entries that take %d µs do not lie %d µs apart", took, apart)
		}
		if g.shouldWait(5, 0, 2_000_000) {
			t.Error("all that were answered are there again, and it is waited")
		}
	}
}

// Where nearly nobody sends without an answer all may take as long to send again as the entry took. On a busy machine
// they do, and come to take turns else.
func TestWhoSendsOnlyAfterAnswersIsWaitedForLonger(t *testing.T) {
	for waiting, want := range map[int]bool{0: true, 4: true, 8: false} {
		g := newBatching(true)
		g.recordEntry(16, 1_000_000)
		g.completed(16, waiting, 1_001_000)
		if got := g.shouldWait(15, 0, 1_001_700); got != want {
			t.Errorf("%d sent without an answer, 16 had theirs: after 0.7 of an entry's time it is waited: %t, want %t",
				waiting, got, want)
		}
	}
}

// Messages that the broker took while nothing was known of clients, commands that cut a wait short: neither is held
// against waiting.
func TestAWaitThatIsCutShortTellsNothing(t *testing.T) {
	g := newBatching(true)
	for now := int64(1_000_000); now < 1_100_000; now += 3000 {
		g.completed(16, 0, now)
		if !g.shouldWait(2, 0, now) {
			t.Fatal("nobody waits any more")
		}
		g.recordEntry(2, now+100) // with a command
	}
}

func TestNobodyWaitsForLong(t *testing.T) {
	g := newBatching(true)
	g.recordEntry(4, 9_000_000)
	if g.shouldWait(1, 1, 9_000_000+maxInflightWait) {
		t.Error("it is waited for an entry that may be lost")
	}
	g.completed(4, 0, 9_001_000)
	if g.shouldWait(1, 0, 9_001_000+maxBatchWait) {
		t.Error("it is waited for clients that do not come")
	}
	if g.shouldWait(1, 0, 5_000_000) || g.shouldWait(1, 1, 5_000_000) {
		t.Error("it is waited for the hour by which the clock was set back")
	}
}
