package shard

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A crash has left the last source of a merge beside the merged file, which sorts after it but has earlier messages.
func TestReplacedFilesAreNotSetAside(t *testing.T) {
	s := &env{opts: Options{FS: vfs.NewMem(), Dir: "log"}}
	for name, span := range map[keptName][2]int64{{1, 1}: {0, 100}, {3, 1}: {200, 300}, {3, 2}: {100, 300}, {4, 1}: {300, 400}} {
		w, err := retained.Create(s.opts.FS, s.path(name.String()), retained.Info{Segment: name.segment, From: span[0], To: span[1]})
		if err == nil {
			err = errors.Join(w.Add(span[0], []byte("message")), w.Write(), w.Finish())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	got, err := s.keptBeyond(150)
	if want := []string{s.path(keptName{3, 2}.String()), s.path(keptName{4, 1}.String())}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestAForkMattersForAsLongAsDeadLettersAreKept(t *testing.T) {
	o := optionsOf(vfs.NewMem(), 1)
	o.LetterRetention = 1000 * time.Hour
	s := newShard(o)
	if err := s.repairs.openLog(); err != nil {
		t.Fatal(err)
	}
	defer s.log.Close()
	for topic, want := range map[string]time.Duration{"%DLQ%g": 1000 * time.Hour, "orders": 0} {
		if got := s.ForkFacts(offset.Key{Topic: topic}).KeepFor; got != want {
			t.Errorf("%s: got %v, want %v", topic, got, want)
		}
	}
}

func TestADeletionBeyondTheForkCannotBeCutOff(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.opts.Epoch.SetAside = func(Remainder) error { return nil }
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	fork := End{Index: s.log.LastIndex(), Term: s.Term()}
	s.Command(entry.KindTopicPut, topicBody(t, "refunds"))
	quiesce(t, s)
	if s.checkpoints.deletesAfter(fork.Index) {
		t.Error("a new topic counts as a deletion")
	}
	s.Command(entry.KindDelete, []byte("{}"))
	quiesce(t, s)
	if err := s.checkpoints.cutAt(fork, &checkpoint{}); !errors.Is(err, ErrForked) {
		t.Errorf("got %v, want ErrForked", err)
	}
}
