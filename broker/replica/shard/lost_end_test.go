package shard

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestAForcedStartRecordsAFork(t *testing.T) {
	for _, forced := range []bool{true, false} {
		o := Options{FS: vfs.OS{}, Dir: t.TempDir(), ID: 1, SegmentBytes: seglog.MinSegmentBytes, Durable: true, Log: slog.New(slog.DiscardHandler)}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		// write adds a message, and returns the segment and the earlier end of the log.
		write := func() (name string, segment []byte, end int64) {
			s, err := Open(t.Context(), o)
			must(err)
			end = s.Log().EndPos()
			send(t, s, batch(putTopic(t, s, "orders"), &Producer{}, 1, rand.New(rand.NewPCG(1, 1)), nil))
			must(s.Close())
			names, _ := filepath.Glob(filepath.Join(o.Dir, "*.seg"))
			segment, err = os.ReadFile(names[0])
			must(err)
			return names[0], segment, end
		}
		name, short, _ := write()
		_, whole, reopenedAt := write()
		must(os.WriteFile(name, short, 0o600))
		if _, err := Open(t.Context(), o); !errors.As(err, new(*seglog.CorruptError)) {
			t.Fatalf("a log without its end opened with %v", err)
		}

		if forced {
			must(os.Remove(filepath.Join(o.Dir, seglog.WatermarkFile)))
		} else {
			must(os.WriteFile(name, whole, 0o600))
		}
		for range 2 {
			s, err := Open(t.Context(), o)
			must(err)
			if forks := s.Forks(); forced && (len(forks) != 1 || forks[0].Pos > reopenedAt) || !forced && len(forks) > 0 {
				t.Errorf("forced %v: forks %+v, and the lost entries start before %d", forced, forks, reopenedAt)
			}
			must(s.Close())
		}
	}
}
