package node

import (
	"bytes"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/ledger"
)

const (
	framesKept    = 4 // past frames kept for other nodes, whose clocks may be behind
	periodsShared = 8 // in ledger.Frame.Watched; enough for the changes of leader while one node is down
	// frameWait is how long a request from another node waits for this node to finish the requested time bucket.
	frameWait = 2500 * time.Millisecond
	framePoll = 50 * time.Millisecond
	// framePrefix starts the request for a frame. Earlier releases, whose frames differ, reject such a request.
	framePrefix = "ledger "
	// The history is encoded for about 1/historyCost of the time, within these intervals. A crash loses what was learned since.
	minSaveInterval, maxSaveInterval = time.Minute, 10 * time.Minute
	historyCost                      = 5000
	// In between, the episodes are saved after each bucket while their totals grow, but for at most 1/episodesCost of the time.
	episodesCost = 10
)

// diagnosis holds the results of live diagnosis. Each node records the ledger of the broker groups that it leads, in one
// frame per time bucket. It fetches the other nodes' frames and analyzes them all. Every console therefore shows the
// same findings, and the history survives the loss of any node.
type diagnosis struct {
	report      atomic.Pointer[findings.Report]
	inbox       inbox
	flows       atomic.Pointer[flows.Watcher]
	flowsReadAt atomic.Int64
	readFlows   groups.Read[*flows.Watcher]
	ofFlows     atomic.Pointer[[]findings.Finding]

	mu     sync.Mutex
	frames []ledger.Frame // this node's most recent frames
}

// startDiagnosis starts the goroutines that record the ledger, analyze it and ask consumers for their reports.
func (n *node) startDiagnosis(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	d, closed := &n.diagnosis, make(chan ledger.Frame, framesKept)
	var running sync.WaitGroup
	running.Go(func() {
		defer close(closed)
		defer n.recoverDiagnosis()
		n.recordLedger(ctx, func(f ledger.Frame) {
			if r := d.report.Load(); r != nil {
				f.Watched = r.Periods[max(0, len(r.Periods)-periodsShared):]
				f.Totals = r.Totals
			}
			d.mu.Lock()
			d.frames = append(d.frames[max(0, len(d.frames)+1-framesKept):], f)
			d.mu.Unlock()
			select {
			case closed <- f:
			default: // the analyzer is behind, or there is none; it will report the missing bucket as a gap
			}
		})
	})
	// Any node can become the alert coordinator, so each builds its history in advance.
	if n.conf.Is(config.RoleConsole) || n.conf.Alerts.Enabled {
		a := n.loadAnalyzer()
		d.report.Store(a.Report())
		n.registry.MustRegister(n.newWorkMetrics())
		running.Go(func() { n.analyze(ctx, a, closed) })
		running.Go(func() { n.recordUse(ctx) })
		if n.conf.Console.Actions {
			go n.askConsumers(ctx) // not awaited, so that an unresponsive consumer does not delay shutdown
		}
	}
	n.stops.Add(func(context.Context) error { cancel(); running.Wait(); return nil })
}

// recoverDiagnosis recovers from a panic, so that a bug in live diagnosis cannot stop the broker. The console then
// reports that the analysis is out of date.
func (n *node) recoverDiagnosis() {
	if p := recover(); p != nil {
		n.log.Error("live diagnosis stopped until the next restart", "panic", p, "stack", string(debug.Stack()))
	}
}

func (n *node) historyFile() string { return filepath.Join(n.conf.Dir, "alerts", "history.json.gz") }

func (n *node) episodesFile() string { return filepath.Join(n.conf.Dir, "alerts", "episodes.json.gz") }

func (n *node) loadAnalyzer() *findings.Analyzer {
	a := findings.NewAnalyzer()
	for _, file := range []string{n.historyFile(), n.episodesFile()} {
		saved, err := vfs.ReadFile(vfs.OS{}, file, findings.MaxSavedBytes)
		if err == nil {
			err = a.Load(saved)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			n.log.Warn("cannot read the history of diagnosis; deadlines will be learned again, and past findings are lost",
				"file", file, "err", err)
		}
	}
	return a
}

// saveAnalysis writes one of the analyzer's files, and reports whether it succeeded.
func (n *node) saveAnalysis(file string, contents []byte) bool {
	err := vfs.OS{}.MkdirAll(filepath.Dir(file))
	if err == nil {
		err = vfs.WriteFileAtomic(vfs.OS{}, file, contents)
	}
	if err != nil {
		n.log.Warn("cannot save the history of diagnosis", "file", file, "err", err)
	}
	return err == nil
}

func (n *node) analyze(ctx context.Context, a *findings.Analyzer, closed <-chan ledger.Frame) {
	defer n.recoverDiagnosis()
	var peers []*rpc.Client
	for _, p := range n.conf.Replication.Nodes {
		if p.ID != n.conf.Replication.ID {
			c := admin.BrokerAt(p.Brokers[n.groups.Meta().Name], frameWait+time.Second)
			peers = append(peers, &c)
		}
	}
	in := findings.Input{ReadOnly: n.groups.IsReadOnly, HasOwnRetention: n.groups.HasOwnRetention}
	var objects *registry.State
	var historyDue, episodesDue time.Time
	writable := false // the last write succeeded
	for own := range closed {
		frames, ok := fetchFrames(ctx, peers, own.EndMicros)
		if !ok {
			peers = nil // the requests that are still running own them
			break
		}
		in.EndMicros, in.Frames, in.Brokers = own.EndMicros, append(frames, own), nil
		for _, b := range n.groups.All() {
			in.Brokers = append(in.Brokers, b.Name)
		}
		if current := n.objects.Current(); !current.Same(objects, registry.KindGroupExpectation, registry.KindTopicExpectation, registry.KindGroupUse) {
			objects = current
			in.Groups, in.Topics = expectations(objects, registry.KindGroupExpectation), expectations(objects, registry.KindTopicExpectation)
			in.Use = objects.GroupUses()
		}
		in.Problems, in.Quotas = n.Cluster().Health.Problems, n.controls.Rules.Quotas().States(false)
		in.ManyDeadLetters = n.groupsWithAlert("many-dead-letters")
		in.DeadLetters = n.deadLetterCounts()
		in.OldHalfMessage = len(n.groupsWithAlert("half-message-old")) > 0
		in.Applications = n.applications.Directory()
		a.Step(in)
		switch start := time.Now(); {
		case start.After(historyDue):
			history := a.Save()
			historyDue = start.Add(min(max(minSaveInterval, historyCost*time.Since(start)), maxSaveInterval))
			writable = n.saveAnalysis(n.historyFile(), history)
		case writable && start.After(episodesDue) && (a.HasNewTotals() || a.HasOpenEpisodes() && start.Sub(episodesDue) >= minSaveInterval):
			writable = n.saveAnalysis(n.episodesFile(), a.SaveEpisodes())
			episodesDue = time.Now().Add(episodesCost * time.Since(start))
		}
		n.diagnosis.report.Store(a.Report())
		if alerts := n.alerts.Load(); alerts != nil && a.HasNewAlerts() {
			alerts.runner.Load().Wake()
		}
	}
	n.saveAnalysis(n.historyFile(), a.Save())
	for _, c := range peers {
		c.Close()
	}
}

// expectations returns the registry's objects of one kind, by name. An unreadable one counts as none.
func expectations(objects *registry.State, kind string) map[string]findings.Expectation {
	all := map[string]findings.Expectation{}
	for _, o := range objects.List(kind) {
		var e findings.Expectation
		if json.Unmarshal(o.Spec, &e) == nil {
			all[o.Name] = e
		}
	}
	return all
}

// fetchFrames returns the other nodes' frames, or false if ctx ends first. If a node does not respond, its frame is
// empty, and the analyzer reports its broker groups as missing.
func fetchFrames(ctx context.Context, peers []*rpc.Client, endMicros int64) ([]ledger.Frame, bool) {
	fetched := make(chan ledger.Frame, len(peers))
	for _, c := range peers {
		go func() {
			var frame ledger.Frame
			body, err := signalsCall.Do(c, strconv.AppendInt([]byte(framePrefix), endMicros, 10))
			if err != nil || gob.NewDecoder(bytes.NewReader(body)).Decode(&frame) != nil {
				frame = ledger.Frame{}
			}
			fetched <- frame
		}()
	}
	frames := make([]ledger.Frame, len(peers))
	for i := range frames {
		select {
		case frames[i] = <-fetched:
		case <-ctx.Done():
			return nil, false
		}
	}
	return frames, true
}

// serveFrame responds to another node's fetchFrames.
func (d *diagnosis) serveFrame(body []byte) ([]byte, *service.Error) {
	number, ok := bytes.CutPrefix(body, []byte(framePrefix))
	end, err := strconv.ParseInt(string(number), 10, 64)
	if err != nil || !ok {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid request for the ledger %.32q", body)
	}
	for deadline := time.Now().Add(frameWait); time.Now().Before(deadline); time.Sleep(framePoll) {
		d.mu.Lock()
		frames := d.frames
		d.mu.Unlock()
		for i := range frames {
			if frames[i].EndMicros != end {
				continue
			}
			var out bytes.Buffer
			if err := gob.NewEncoder(&out).Encode(&frames[i]); err != nil {
				return nil, service.Reject(service.CodeSystemError, "%v", err)
			}
			return out.Bytes(), nil
		}
		if len(frames) > 0 && frames[len(frames)-1].EndMicros > end {
			break
		}
	}
	return nil, service.Reject(service.CodeServiceNotAvailable, "no ledger for the bucket that ends at %d", end)
}

// currentFindings returns the active findings that match, and their coverage.
func (d *diagnosis) currentFindings(match func(*findings.Finding) bool) ([]findings.Finding, findings.Coverage) {
	report := d.report.Load()
	if report == nil {
		report = findings.NewAnalyzer().Report()
	}
	return report.Current(time.Now(), match)
}

// findingsOf returns the findings of a consumer group, and those that belong to none.
func (d *diagnosis) findingsOf(group string) ([]findings.Finding, findings.Coverage) {
	return d.currentFindings(func(f *findings.Finding) bool { return len(f.Groups) == 0 || f.Groups[0] == group })
}
