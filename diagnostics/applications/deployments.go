package applications

import (
	"slices"
	"time"
)

const (
	// deploymentPause is the longest pause between the starts and stops of one deployment.
	deploymentPause = 80 * time.Second
	keepDeparted    = time.Hour
	maxDeparted     = 50 // of one application; the oldest are dropped
)

// A Deployment is a period in which instances of an application were replaced. A restart looks the same to the broker.
type Deployment struct {
	FromMillis int64 `json:"from"`    // when the first instance started or stopped, Unix ms
	ToMillis   int64 `json:"to"`      // when the last one did, Unix ms
	Started    int   `json:"started"` // number of new instances
	Stopped    int   `json:"stopped"` // number of instances that left
}

// history holds the recent changes of a part's instances.
type history struct {
	departed []Instance // oldest first
	turnover Deployment // the latest run of starts and stops, which may have only one of them
}

func (p *part) recordDeparture(in Instance, now int64) {
	in.LeftAt = now
	p.departed = append(slices.Clone(p.departed[max(0, len(p.departed)+1-maxDeparted):]), in)
	p.recordTurnover(now, 0, 1)
}

// recordArrival notes an instance that has appeared. Unless isStart, it may have been running before this node saw it.
func (p *part) recordArrival(in *Instance, now int64, isStart bool) {
	i := slices.IndexFunc(p.departed, func(old Instance) bool { return len(common(old.Clients, in.Clients)) > 0 })
	switch {
	case i >= 0: // it has only reconnected
		if p.departed[i].LeftAt >= p.turnover.FromMillis {
			p.turnover.Stopped = max(0, p.turnover.Stopped-1)
		}
		p.departed = slices.Delete(slices.Clone(p.departed), i, i+1)
	case isStart && p.settled:
		p.recordTurnover(now, 1, 0)
	}
}

func (p *part) recordTurnover(now int64, started, stopped int) {
	t := &p.turnover
	if now-t.ToMillis > deploymentPause.Milliseconds() {
		*t = Deployment{FromMillis: now}
	}
	t.ToMillis, t.Started, t.Stopped = now, t.Started+started, t.Stopped+stopped
	// Once more instances have stopped than started, further stops are an outage or a scale-down.
	if replaces := started > 0 || t.Stopped <= t.Started; replaces && t.Started > 0 && t.Stopped > 0 {
		p.Deployment = new(*t)
	}
}

func (p *part) forgetDepartures(now int64) {
	for len(p.departed) > 0 && now-p.departed[0].LeftAt > keepDeparted.Milliseconds() {
		p.departed = p.departed[1:]
	}
}
