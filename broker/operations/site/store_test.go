package site

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func storeWith(t *testing.T, files ...string) *Store {
	s := &Store{Conf: configOf("east", 1), Disk: osDisk{}}
	s.Conf.Dir = t.TempDir()
	s.Conf.TrailDir = filepath.Join(s.Conf.Dir, "trail")
	for _, name := range files {
		name = filepath.Join(s.Conf.Dir, name)
		must(t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, nil, 0o600)))
	}
	return s
}

// segments returns the paths of all files named *.seg.
func (s *Store) segments() []string {
	return slices.Concat(s.Disk.Glob(s.Conf.Dir, "*/*/*.seg"), s.Disk.Glob(s.Conf.Dir, "*/*/*/*.seg"))
}

// Each case is a point at which a crash can interrupt the installation of a seed, or the discarding of a log.
func TestAStartFinishesReplacingTheLog(t *testing.T) {
	const finished = seedDir + "/a/finished/new.seg"
	for name, x := range map[string]struct{ before, after []string }{
		"unfinished seed":    {[]string{"a/log/old.seg", seedDir + "/a/partial/new.seg"}, []string{"a/log/old.seg"}},
		"finished seed":      {[]string{"a/log/old.seg", finished}, []string{"a/log/new.seg"}},
		"old log moved away": {[]string{"a/log.discarded/old.seg", finished}, []string{"a/log/new.seg"}},
		"seed in place":      {[]string{"a/log.discarded/old.seg", "a/log/new.seg"}, []string{"a/log/new.seg"}},
		"log discarded":      {[]string{"a/log.discarded/old.seg"}, nil},
	} {
		s := storeWith(t, x.before...)
		_, err := s.Place(started("west", 1).Role, "a", filepath.Join(s.Conf.Dir, "a/log"), nil)
		if must(t, err); !slices.Equal(s.segments(), x.after) {
			t.Errorf("%s: got %q", name, s.segments())
		}
	}
}

func TestOnlyAForcedPromotionSetsTheTrailAside(t *testing.T) {
	for forced, want := range map[bool][]string{false: {"a/notes/1.seg", "trail/t/1.seg"}, true: {lostDirName + "/1/a/notes/1.seg", lostDirName + "/1/trail/t/1.seg"}} {
		s := storeWith(t, "a/notes/1.seg", "trail/t/1.seg", seedDir+"/a/finished/1.seg")
		r, err := s.Load(&fixture{}, start)
		must(t, err)
		must(t, r.adopt(History{{Epoch: 1, Site: "west", Forced: forced}}))
		must(t, s.Enter(r))
		if got := append(s.segments(), s.Disk.Glob(s.Conf.Dir, "*/*/*/*/*.seg")...); !slices.Equal(got, want) {
			t.Errorf("forced is %t: got %q", forced, got)
		}
		again, err := s.Load(&fixture{}, start)
		must(t, err)
		if must(t, s.Enter(again)); !r.entered || again.entered || !again.Standby() {
			t.Errorf("forced is %t: the second start has the state %+v", forced, again.state)
		}
	}
}
