package findings

// A harm is a set of consequences that a finding has observed. Rules report harm, and only [harm.severity] ranks it.
type harm uint8

const (
	missedDeadline   harm = 1 << iota // messages are late, or will be at the current rates
	lostMessages                      // messages are rejected, dead-lettered, skipped, or kept from the consumers that want them
	brokenPromise                     // messages are delivered early, or twice in spite of deduplication
	clusterAtRisk                     // a node has a problem that may become critical
	stoppedWork                       // a group or a part of it has input, and next to no successes
	deletedMessages                   // retention has deleted unfinished messages, or is about to
	manyLostMessages                  // messages are dead-lettered at more than the rate that the operators tolerate
	clusterFails                      // requests fail, or are about to
)

func (h harm) severity() Severity {
	switch {
	case h&(stoppedWork|deletedMessages|manyLostMessages|clusterFails) != 0:
		return Critical
	case h != 0:
		return Major
	}
	return Warning
}

// AlertSeverities holds the severity of the findings that notify through each built-in rule, which is also the rule's.
// AlertIncident is absent, because that alert takes the severity of its finding.
var AlertSeverities = map[string]Severity{AlertOffline: Critical, AlertStalled: Critical, AlertBlocked: Critical,
	AlertLate: Major}

// onlyLate reports whether the harm that a rule last observed was a missed deadline, whatever the episode's severity.
func (f *Finding) onlyLate() bool {
	return f.Alert == AlertLate || f.Values["milderAlert"] == AlertLate
}

// harms records a consequence. If that raises the severity, the finding notifies through alert. An empty alert means that
// a rule with its own condition notifies.
func (f *Finding) harms(h harm, alert string) *Finding {
	f.harm |= h
	if f.harm.severity() != f.Severity {
		f.Severity, f.Alert = f.harm.severity(), alert
	}
	return f
}
