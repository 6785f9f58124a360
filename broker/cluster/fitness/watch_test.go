package fitness

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestAHungProbeMeansStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w diskWatch
		results := make(chan Sample)
		stop := w.start(func() Sample { return <-results })
		for i := 1; i <= 2*overdueSamples; i++ {
			time.Sleep(sampleInterval)
			if got := w.sample(); got.Stuck != (i >= overdueSamples) {
				t.Errorf("sample %d: %+v", i, got)
			}
		}
		results <- Sample{Inodes: true}
		synctest.Wait()
		if got := w.sample(); got != (Sample{Inodes: true}) {
			t.Errorf("after the disk has responded: %+v", got)
		}
		stop() // it must not wait for the next probe, which hangs too
		close(results)
	})
}

func TestLoadBalancersKeepAnUnfitNodeUnlessAnotherIsBetter(t *testing.T) {
	for _, c := range []struct {
		own, other     string
		stopping, want bool
	}{
		{"", "", false, true},
		{"", "", true, false},
		{inspect.UnfitFiles, "", false, false},
		{inspect.UnfitFiles, inspect.UnfitMemory, false, true},
		{inspect.UnfitInodes, inspect.UnfitMemory, false, false},
		{inspect.UnfitInodes, inspect.UnfitInodes, false, true},
		{inspect.UnfitLogFailed, inspect.UnfitLogFailed, false, false},
	} {
		nodes := []inspect.NodeHealth{{Status: &inspect.NodeStatus{Unfit: c.own}}, {Status: &inspect.NodeStatus{Unfit: c.other}}, {}}
		o := Options{Stopping: func() bool { return c.stopping }, Nodes: func() []inspect.NodeHealth { return nodes }}
		if got := o.wantsClients(c.own); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestALostDirectoryIsNoticed(t *testing.T) {
	known, dir := knownDirs{}, filepath.Join(t.TempDir(), "log")
	for i, step := range []struct {
		change func() error
		lost   bool
	}{
		{func() error { return os.Mkdir(dir, 0o700) }, false},
		{func() error { return os.Rename(dir, dir+".moved") }, true},
		{func() error { return os.Mkdir(dir, 0o700) }, true},
		{func() error { return errors.Join(os.Remove(dir), os.Rename(dir+".moved", dir)) }, false},
	} {
		if err := step.change(); err != nil || known.lost(dir) != step.lost {
			t.Errorf("step %d: lost is not %t: %v", i, step.lost, err)
		}
	}
}
