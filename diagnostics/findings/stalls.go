package findings

import (
	"math"
	"slices"
)

// stallLimit returns the time without progress, in seconds, from which a consumer or a queue counts as stalled.
func stallLimit(n normal) float64 { return max(28, 2.5*n.stall) }

// idleBuckets returns the number of newest buckets in which the consumer completed nothing.
func (c *consumer) idleBuckets() (n int) {
	for n < len(c.buckets) && c.buckets[len(c.buckets)-1-n].completed == 0 {
		n++
	}
	return n
}

// stalled reports whether the consumer has messages and has completed none for limit seconds.
func (c *consumer) stalled(limit float64) bool {
	idle := c.buckets.last(c.idleBuckets())
	if len(idle) < min(int(limit/stepSeconds), history) {
		return false
	}
	if float64(idle.now().oldest) >= limit {
		return true
	}
	// Its leases may have expired. A consumer that is merely too slow for them keeps receiving.
	first := slices.IndexFunc(idle, func(b consumerBucket) bool { return b.expired > 0 })
	return first >= 0 && len(idle)-first > 2 && idle.last(len(idle)-1).sum(delivered) == 0
}

// heldQueues returns the queues from which the consumer has held a message for more than two commit intervals.
func (g *group) heldQueues(c *consumer) (queues []*queue) {
	for _, q := range g.queues {
		if q.Consumer == c.ID && q.InFlight > 0 && seconds(q.Oldest) > 2*commitInterval {
			queues = append(queues, q)
		}
	}
	return queues
}

// findHung finds consumers that complete nothing. If a consumer commits offsets and holds messages of only one queue,
// a single message could be blocking that offset, so findStuckQueues handles it instead.
func (g *group) findHung(n normal) (hung []*consumer, f *Finding) {
	since, progress := g.now, false
	var alone []*consumer
	for _, c := range g.consumers {
		recent := c.buckets.last(window)
		progress = progress || recent.last(window-1).sum(completed) > 0
		stays := c.hungSince > 0 && c.idleBuckets() == len(c.buckets) && (recent.now().inFlight > 0 || c.acksEachMessage()) &&
			(recent.now().oldest > 2*commitInterval || recent.sum(delivered) == 0)
		stays = stays || c.hungSince > 0 && c.acksEachMessage() && recent.sum(completed)+recent.sum(delivered) == 0
		// A consumer that is known to be slow may take a long time for a single message.
		slow := c.slowSince > 0 || c.acksEachMessage() && c.buckets.max(atMost) > max(stallLimit(n)/2, 3*n.atMost)
		if !stays && (!c.stalled(stallLimit(n)) || slow && c.idleBuckets() < history/2) {
			c.hungSince, c.surelyHung = 0, false
			continue
		}
		if c.hungSince == 0 {
			c.hungSince = g.start(c.idleBuckets())
			if oldest := int64(recent.now().oldest * 1e6); oldest > 0 {
				c.hungSince = max(c.hungSince-stepMicros, g.now-oldest)
			}
		}
		since = min(since, c.hungSince)
		if !c.surelyHung && !g.sharesQueues() && len(g.heldQueues(c)) < 2 {
			alone = append(alone, c)
		} else {
			hung = append(hung, c)
		}
	}
	if len(hung) > 0 || len(alone) > 1 { // messages rarely get stuck on several consumers at once
		hung = append(hung, alone...)
	}
	others := without(g.consumers, hung)
	if len(hung) == 0 || slices.ContainsFunc(others,
		func(c *consumer) bool { return c.hungSince == 0 && c.mayBeHanging() }) &&
		g.now-since < longWindow*stepMicros { // wait, because the others may be about to hang too
		return hung, nil
	}
	held := 0.0
	for _, c := range hung {
		c.surelyHung = true
		held += float64(c.buckets.now().inFlight)
	}
	f = g.finding(ConsumerHung, Critical, since, hung...)
	f.unproven = !n.known && !progress
	f.set("idle", duration(float64(g.now-since)/1e6))
	if held > 0 {
		f.addEvidence("holds-messages", groupPage(g.name, membersTab), "inFlight", held)
	}
	if !progress && len(hung) > 1 {
		f.Code = GroupHung
		return hung, f.setNext("check-dependency", groupPage(g.name, checkTab))
	}
	if progress {
		f.addEvidence("others-progress", groupPage(g.name, membersTab))
	}
	return hung, f.setNext("inspect-hung", groupPage(g.name, checkTab))
}

// mayBeHanging reports whether the consumer holds messages and has completed none for a few buckets.
func (c *consumer) mayBeHanging() bool { return c.idleBuckets() >= 3 && c.buckets.now().inFlight > 0 }

// findStuckQueues finds queues whose first message is not completed while later ones are waiting. It also returns the
// consumers that show no progress at all because of that.
func (g *group) findStuckQueues(n normal, among []*consumer) (blocked []*consumer, found []*Finding) {
	limit := stallLimit(n)
	worst := map[string]*queue{}
	count := map[string]int{}
	for _, q := range g.queues {
		c := g.byID[q.Consumer]
		if q.InFlight == 0 || float64(seconds(q.Oldest)) < limit || len(q.buckets) < window ||
			!slices.Contains(among, c) {
			continue
		}
		if c.slowSince > 0 && c.hungSince == 0 {
			continue
		}
		recent := q.buckets.last(window - 1)
		if q.Shared && (recent.sum(func(b *queueBucket) float32 { return b.completed }) > 0 ||
			q.Backlog == q.InFlight) {
			continue
		}
		// In a backlog every queue's first message is old. It is stuck only if the consumer finishes newer ones.
		code := MessageBlocks
		hold := c.buckets.last(3).median(atMost)
		if c.hungSince > 0 {
			code, blocked = QueueStuck, append(blocked, c)
		} else if returns := c.buckets.last(window - 2).sum(failed); hold < 0 && returns > 0 && !q.Shared {
			// The consumer has no other queue, but the messages that it returns for a retry show that it is working.
		} else if hold < 0 || hold > float64(seconds(q.Oldest))/4 || q.Shared && hold > 3*n.atMost+minSlowdown {
			continue
		}
		count[code]++
		if worst[code] == nil || q.Oldest > worst[code].Oldest {
			worst[code] = q
		}
	}
	for _, code := range []string{MessageBlocks, QueueStuck} {
		q := worst[code]
		if q == nil {
			continue
		}
		if code == QueueStuck && g.now-g.byID[q.Consumer].hungSince < longWindow*stepMicros &&
			slices.ContainsFunc(without(among, blocked), (*consumer).mayBeHanging) {
			continue
		}
		f := g.finding(code, Critical, g.now-q.Oldest)
		f.unproven = !n.known && g.buckets.last(window-1).sum(processed) == 0
		f.set("consumer", q.Consumer, "topic", q.Topic, "broker", q.Broker, "queue", q.QueueID, "offset", q.Head,
			"age", duration(float64(seconds(q.Oldest))))
		f.addEvidence("behind-offset", groupPage(g.name, queuesTab), "behind", q.Backlog-1)
		if count[code] > 1 {
			f.addEvidence("more-stuck", groupPage(g.name, queuesTab), "stuck", count[code]-1)
		}
		if code == MessageBlocks {
			f.addEvidence("other-queues-progress", groupPage(g.name, queuesTab)).
				setNext(OpenMessage, groupPage(g.name, queuesTab))
		} else {
			f.addEvidence("only-queue", groupPage(g.name, membersTab)).setNext("inspect-stuck", groupPage(g.name, checkTab))
		}
		found = append(found, f)
	}
	return blocked, found
}

// OpenMessage is the code of the next step that refers to the message named by the values broker, topic, queue and
// offset. The caller may replace the step's page with that message's.
const OpenMessage = "open-message"

// minPause is the shortest stall, in seconds, that counts as a pause.
const minPause = 2.5

// findPauses finds consumers that stall repeatedly and work normally in between.
func (g *group) findPauses(n normal, among []*consumer) (pausing []*consumer, f *Finding) {
	if !n.known {
		return nil, nil
	}
	// An application whose processing time has a long tail stalls now and then even when it is healthy.
	limit := max(2.5*n.stall+2, 2*n.worstStall+1, minPause)
	calm := func(b *consumerBucket) bool {
		return b.atMost >= 0 && float64(b.stall) < limit &&
			float64(b.atMost) <= max(1.5*n.atMost, 2*n.atLeast)+minSlowdown
	}
	since, longest, period := g.now, 0.0, 0.0
	for _, c := range among {
		recent, paused := c.buckets.last(24), c.pauses
		c.pauses = false
		stalls := func(b consumerBucket) bool { return float64(b.stall) >= limit }
		first := slices.IndexFunc(recent, stalls)
		if first < 0 || c.slowSince > 0 || !slices.ContainsFunc(recent.last(14), stalls) {
			continue
		}
		recent = recent[first:]
		count := recent.count(func(b *consumerBucket) bool { return stalls(*b) })
		last := len(recent) - 1
		for !stalls(recent[last]) {
			last--
		}
		// After each pause it returns to its usual hold time, and completes far more than one message.
		if count < 2 || count == 2 && last > 12 || last < 2 || 5*recent.count(calm) < len(recent) ||
			recent.sum(completed) < 4*float64(count) || !paused && recent[last:].count(calm) == 0 {
			continue
		}
		pausing, c.pauses = append(pausing, c), true
		since = min(since, g.start(len(recent))+stepMicros/2-int64(recent[0].stall*1e6))
		if pause := recent.max(stall); pause > longest {
			longest, period = pause, stepSeconds*float64(last)/float64(count-1)
		}
	}
	if len(pausing) == 0 {
		return nil, nil
	}
	f = g.finding(ConsumerPausing, Major, since, pausing...)
	f.set("pause", duration(math.Round(longest)), "period", duration(math.Round(period)))
	f.addEvidence("normal-between", groupPage(g.name, membersTab))
	return pausing, f.setNext("inspect-pauses", groupPage(g.name, membersTab))
}

// findUnreadQueues finds queues that have a backlog but no deliveries. If several topics have such queues, it reports
// only the topic of the queue with the largest backlog.
func (g *group) findUnreadQueues() *Finding {
	// If the consumers were seen to leave, findOffline reports the group. Consumers without heartbeats are never seen
	// to leave.
	if len(g.consumers) == 0 && g.lastLeft > 0 || g.now-g.lastLeft < window*stepMicros {
		return nil
	}
	// Consumers that pop fetch nothing while their buffers are full, and read low-priority queues last.
	busy := g.sharesQueues() && slices.ContainsFunc(g.consumers, func(c *consumer) bool {
		return c.hungSince > 0 ||
			c.buckets.last(longWindow).max(func(b *consumerBucket) float32 { return b.inFlight }) > 0 ||
			c.buckets.last(longWindow).sum(delivered) > 0 ||
			c.buckets.sum(expired) > 0 // it may still be working on a batch whose leases ran out
	})
	var worst *queue
	count, waiting := map[string]int{}, map[string]int64{} // by topic
	for _, q := range g.queues {
		if busy || q.retry || q.unreadSince == 0 || g.now-q.unreadSince < (longWindow-1)*stepMicros {
			continue
		}
		if c := g.byID[q.Consumer]; c != nil && (c.hungSince > 0 || c.slowSince > 0) {
			continue
		}
		count[q.Topic]++
		waiting[q.Topic] += q.Backlog
		if worst == nil || q.Backlog > worst.Backlog {
			worst = q
		}
	}
	if worst == nil {
		return nil
	}
	f := g.finding(QueueUnread, Critical, worst.unreadSince-stepMicros)
	f.Topics, f.subject = []string{worst.Topic}, worst.Topic
	f.set("topic", worst.Topic, "queues", count[worst.Topic], "waiting", waiting[worst.Topic])
	if worst.Consumer != "" {
		f.addEvidence("last-reader", groupPage(g.name, queuesTab), "queue", worst.QueueID, "broker", worst.Broker,
			"consumer", worst.Consumer)
	}
	return f.setNext("check-assignment", groupPage(g.name, checkTab))
}
