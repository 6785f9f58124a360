package provision

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
)

const (
	definitionsRetry     = 500 * time.Millisecond
	definitionsWarnEvery = 30 * time.Second // also before the first warning, because a new cluster has no leaders yet
	maxLoggedDefinitions = 20
)

// A Starter runs a Job when a node starts.
type Starter struct {
	Job
	File  string // the path of definitionsFile
	Audit func(audit.Record)
	Log   *slog.Logger

	Pending atomic.Bool // set while the node should get no clients yet
}

// Start creates the topics and groups, and retries in the background until it succeeds. A single node makes its first attempt at
// once, so that they exist when it logs that it is ready. restarted is true if the node has run before.
func (s *Starter) Start(ctx context.Context, single, restarted bool) (stop func()) {
	if len(s.Definitions.Topics)+len(s.Definitions.Groups) == 0 {
		return func() {}
	}
	s.Pending.Store(true)
	if single && s.create(ctx) == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for warned := time.Now(); ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(definitionsRetry):
			}
			err := s.create(ctx)
			if err == nil {
				return
			}
			if time.Since(warned) > definitionsWarnEvery {
				warned = time.Now()
				s.Pending.Store(!restarted) // a broker group that is down must not stall a rolling restart
				s.Log.Warn("cannot apply definitionsFile yet; will retry", "err", err)
			}
		}
	}()
	// Shutdown does not wait for a request in flight, which would delay the transfer of leadership.
	return cancel
}

func (s *Starter) create(ctx context.Context) error {
	result, err := s.Run(ctx)
	for i := range result.Created {
		s.record(&result.Created[i])
	}
	if err != nil {
		return err
	}
	for _, c := range result.Skipped[:min(len(result.Skipped), maxLoggedDefinitions)] {
		if c.Error != "" {
			s.Log.Warn("skipped an entry of definitionsFile", "kind", c.Kind, "name", c.Name, "err", c.Error)
			continue
		}
		var differences []string
		for _, setting := range c.Settings {
			differences = append(differences, fmt.Sprintf("%s is '%s' instead of '%s'", setting.Name, setting.From, setting.To))
		}
		s.Log.Warn("an entry of definitionsFile exists with other settings; use contrail apply to change it",
			"kind", c.Kind, "name", c.Name, "differences", strings.Join(differences, ", "))
	}
	s.Log.Info("applied definitionsFile", "file", s.File, "created", len(result.Created), "skipped", len(result.Skipped))
	s.Pending.Store(false)
	return nil
}

func (s *Starter) record(c *manage.ResourceChange) {
	r := audit.Record{Kind: audit.KindChange, Action: c.Kind + "." + c.Action, Resource: audit.Resource(c.Kind, c.Name),
		Outcome: audit.OK, Via: audit.ViaNode}
	for _, setting := range c.Settings {
		r.Changes = append(r.Changes, audit.Change{Name: setting.Name, Before: setting.From, After: setting.To})
	}
	if c.Error != "" {
		r.Outcome, r.Reason = audit.Unknown, c.Error
	}
	r.Detail("brokerGroups", strings.Join(c.Applied, ", "))
	r.Detail("file", s.File)
	s.Audit(r)
}
