package findings

import "github.com/contrailmq/contrail/diagnostics/signals"

// checks holds the recent transaction checks of a producer group.
type checks struct {
	brokers []string
	buckets series[checkBucket]
	next    checkBucket
	active  int64 // µs
}

type checkBucket struct{ sent, repeated, noClient, decided float32 }

const maxProducers = 500

func (a *Analyzer) addChecks(s *signals.Checks) {
	c := a.checks[s.Producer]
	if c == nil {
		if len(a.checks) >= maxProducers {
			a.limited = a.now
			return
		}
		c = &checks{}
		a.checks[s.Producer] = c
	}
	c.brokers, c.active = addBroker(c.brokers, s.Broker), a.now
	c.next.sent += float32(s.Sent)
	c.next.repeated += float32(s.Repeated)
	c.next.noClient += float32(s.NoClient)
	c.next.decided += float32(s.Decided)
}

func (a *Analyzer) closeChecks() {
	for name, c := range a.checks {
		c.buckets.push(c.next, history)
		c.next = checkBucket{}
		if a.now-c.active > history*stepMicros {
			delete(a.checks, name)
		}
	}
}

// evaluate finds a producer group whose checked transactions have not been decided for half a minute or more.
func (c *checks) evaluate(producer string, now int64) *Finding {
	start := len(c.buckets)
	for start > 0 && c.buckets[start-1].decided == 0 {
		start--
	}
	for start < len(c.buckets) && c.buckets[start].sent == 0 {
		start++
	}
	recent := c.buckets[start:]
	sent := recent.sum(func(b *checkBucket) float32 { return b.sent })
	repeated := recent.sum(func(b *checkBucket) float32 { return b.repeated })
	if len(recent) <= window || sent < 5 && repeated == 0 {
		return nil
	}
	f := newFinding(Undecided, Major, now-int64(len(recent))*stepMicros).set("producer", producer, "checks", sent)
	f.subject = producer
	link := page("/transactions", "group", producer)
	if noClient := recent.sum(func(b *checkBucket) float32 { return b.noClient }); noClient > sent/2 {
		return f.addEvidence("no-checker", link, "noClient", noClient).setNext("start-producer", link)
	}
	return f.addEvidence("checks-undecided", link).setNext("fix-checker", link)
}
