package control

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Quotas holds the send quotas of all topics and users.
type Quotas struct{ topics, users map[string]*Quota }

// A Quota limits the sends to one topic or of one user.
type Quota struct {
	state   inspect.QuotaState // without rates and counters
	text    string
	limiter *limiter
}

func newQuota(kind, name string, spec inspect.Quota, l *limiter) *Quota {
	q, subject := &Quota{state: inspect.QuotaState{Quota: spec}, limiter: l}, "topic"
	if kind == inspect.KindUserQuota {
		q.state.User, subject = name, "user"
	} else {
		q.state.Topic = name
	}
	q.text = fmt.Sprintf("[QUOTA EXCEEDED] %s %s is over its send quota of %s messages per second; "+
		"the message was not stored; send more slowly, or ask for a higher quota", subject, name,
		strconv.FormatFloat(rounded(spec.PerSecond), 'f', -1, 64))
	return q
}

// Rejection returns the explanation for a producer whose send the quota has rejected.
func (q *Quota) Rejection() string { return q.text }

// Admit counts n messages that user sends to topic in one request. It returns the quota that rejects them, or nil if
// they may be stored. Rejected messages do not count toward the other quota. user is "" if it is unknown.
func (all *Quotas) Admit(now int64, topic, user string, n int) *Quota {
	quotas := [...]*Quota{all.topics[topic], all.users[user]}
	var taken [len(quotas)]int
	for i, q := range quotas {
		if q == nil {
			continue
		}
		var ok bool
		if taken[i], ok = q.limiter.take(now, n); ok || q.state.ReportOnly {
			continue
		}
		if i > 0 && taken[0] > 0 {
			quotas[0].limiter.giveBack(taken[0])
		}
		q.countOver(n)
		return q
	}
	for i, q := range quotas {
		if q != nil && taken[i] == 0 {
			q.countOver(n)
		}
	}
	return nil
}

func (q *Quota) countOver(n int) {
	l := q.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if q.state.ReportOnly {
		l.own.Reported += int64(n)
	} else {
		l.own.Rejected += int64(n)
	}
}

// States returns the quotas, first those of users and then those of topics, each by name. The rates are the cluster's.
// The counters are the cluster's too, unless ownOnly is set. all may be nil.
func (all *Quotas) States(ownOnly bool) (states []inspect.QuotaState) {
	if all == nil {
		return nil
	}
	for _, byName := range []map[string]*Quota{all.topics, all.users} {
		for _, q := range byName {
			states = append(states, q.snapshot(ownOnly))
		}
	}
	slices.SortFunc(states, func(a, b inspect.QuotaState) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.User, b.User))
	})
	return states
}

func (q *Quota) snapshot(ownOnly bool) inspect.QuotaState {
	s, l := q.state, q.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	s.Within, s.Over, s.Rejected, s.Reported = rounded(l.used), rounded(l.over), l.own.Rejected, l.own.Reported
	for node, u := range l.last {
		if node != 0 && !ownOnly {
			s.Rejected, s.Reported = s.Rejected+u.Rejected, s.Reported+u.Reported
		}
	}
	return s
}

// rounded rounds a rate to two decimals, so that a decaying average reaches 0.
func rounded(rate float64) float64 { return math.Round(rate*100) / 100 }
