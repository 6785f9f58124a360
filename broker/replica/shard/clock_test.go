package shard

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestNewTimersFollowACorrectedClock(t *testing.T) {
	for _, restart := range []bool{false, true} {
		fs := vfs.NewMem()
		s, topic := openWithParked(t, fs, 1) // this message stays pending throughout the test
		clockIs := func(off time.Duration) {
			s.opts.Now = func() time.Time { return time.Now().Add(off) }
			for quiesce(t, s); s.FirePending(); quiesce(t, s) {
				s.Fire()
			}
		}
		park := func(in time.Duration) (asked, due int64) {
			asked = time.Now().Add(in).UnixMilli()
			b := withDueTimes(t, parkedBatch(topic, 1, func(int) int64 { return asked }))
			s.Submit(b)
			quiesce(t, s)
			return asked, b.Items[0].Due
		}
		park(59 * time.Minute)
		clockIs(time.Hour)
		if restart {
			fs = fs.Kill()
			s = stepped(t, fs)
			topic = s.Index().Lookup(topic.Name)
		}
		clockIs(0)
		if asked, due := park(time.Minute); due != asked {
			t.Fatalf("restart %v: the message is due %d ms late", restart, due-asked)
		}
		s.clock.watch(time.Now())
		if s.ClockJump() < 59*time.Minute {
			t.Errorf("restart %v: the reported jump is %v", restart, s.ClockJump())
		}
		s = stepped(t, fs.Kill())
		clockIs(2 * time.Hour)
		if c := s.Timers().Counts(); c.Fired != 2 || len(pending(t, s.Shard)) != 1 {
			t.Errorf("restart %v: each of two messages should have fired once: %+v", restart, c)
		}
	}
}
