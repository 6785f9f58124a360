package derive

import (
	"strings"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Values of Step.Source and Step.Status.
const (
	sourceClient = "client"
	statusUnset  = "Unset"
	statusOk     = "Ok"
	statusError  = "Error"
)

// consumeReturns holds the names of RocketMQ's ConsumeReturnType by ordinal. Ordinal 0 is success.
var consumeReturns = [...]string{"", "TIME_OUT", "EXCEPTION", "RETURNNULL", "FAILED"}

// maxReportBytes is the largest decompressed trace body that is parsed. Clients write at most
// 128,000 bytes.
const maxReportBytes = 4 << 20

// reports derives the steps in a client trace message.
func (d *Deriver) reports(v message.View) {
	body, cut, err := d.inflater.Decompress(v, maxReportBytes)
	if err != nil || cut {
		d.counters.BadReports++
		return
	}
	d.counters.BadReports += uint64(parseReports(body, d.reported))
}

func (d *Deriver) reported(r *report) {
	s := &d.step
	*s = trail.StoredStep{RecordedMicros: d.entryMicros, Step: trail.Step{
		ID: r.id, Topic: r.topic, Group: r.group, Client: d.row.ProducerClient, Addr: r.clientHost,
		AtMicros:       micros(r.millis),
		DurationMicros: unknown, Status: status(r.success), Source: sourceClient, Position: d.row.Position,
	}}
	if s.Addr == "" {
		s.Addr = d.row.ProducerAddr // the report has no host, so use the address of the client that sent it
	}
	switch r.kind {
	case reportPub:
		s.Name, s.Attempt, s.Detail = trail.StepSend, 1, r.offsetID
		s.DurationMicros = durationMicros(r.costMillis)
		if r.success == isFalse {
			s.Error = "FAILED"
		}
	case reportSubBefore:
		d.processStarted(r, s)
	case reportSubAfter:
		d.processEnded(r, s)
	case reportEndTransaction:
		s.Name, s.Detail = transactionStep(r.state), r.transactionID
		if r.fromCheck {
			s.Detail += " from check"
		}
	case reportRecall:
		s.Name = "recall"
	}
	d.out.Step(s)
}

func transactionStep(state string) string {
	switch state {
	case "COMMIT_MESSAGE":
		return "commit"
	case "ROLLBACK_MESSAGE":
		return "rollback"
	}
	return "end-transaction" // the local transaction's state was still unknown
}

// processStarted derives a SubBefore report: a processing step that has no duration yet.
func (d *Deriver) processStarted(r *report, s *trail.StoredStep) {
	s.Name, s.Detail, s.Attempt = trail.StepProcess, r.requestID, attempt(r.retries)
	d.pending.put(r)
}

// processEnded derives a SubAfter report. Older clients put the group, attempt and start time only
// in the SubBefore report, so it takes them from there if it can.
func (d *Deriver) processEnded(r *report, s *trail.StoredStep) {
	s.Name, s.Detail, s.DurationMicros = trail.StepProcess, r.requestID, durationMicros(r.costMillis)
	if r.code > 0 && r.code < int64(len(consumeReturns)) {
		s.Error = consumeReturns[r.code]
	}
	s.AtMicros = 0
	if r.millis >= 0 && r.costMillis >= 0 {
		s.AtMicros = micros(r.millis - r.costMillis)
	}
	if b, ok := d.pending.take(r.requestID, r.id); ok {
		s.Group, s.AtMicros, s.Attempt = b.group, micros(b.millis), attempt(b.retries)
		if b.clientHost != "" {
			s.Addr = b.clientHost
		}
	}
}

func attempt(retries int64) uint16 {
	if retries < 0 || retries >= 0xFFFF {
		return 0 // unknown
	}
	return uint16(retries) + 1
}

func micros(millis int64) int64 {
	if millis < 0 || millis > 1<<52 {
		return 0 // unknown
	}
	return millis * 1000
}

func durationMicros(cost int64) int64 {
	if cost < 0 || cost > 1<<40 {
		return unknown
	}
	return cost * 1000
}

func status(t optionalBool) string {
	switch t {
	case isTrue:
		return statusOk
	case isFalse:
		return statusError
	}
	return statusUnset
}

// maxPending limits the SubBefore reports that wait for their SubAfter. The oldest are evicted first.
const maxPending = 1 << 14

// pendingReport holds the fields of a SubBefore report.
type pendingReport struct {
	key        reportKey
	millis     int64
	retries    int64
	group      string
	clientHost string
	live       bool
}

type reportKey struct{ request, id string }

// pendingReports is a ring buffer of SubBefore reports, indexed by request ID and message ID.
type pendingReports struct {
	at   map[reportKey]int
	ring []pendingReport
	next int
}

func (p *pendingReports) put(r *report) {
	if r.requestID == "" {
		return
	}
	p.add(pendingReport{reportKey{strings.Clone(r.requestID), strings.Clone(r.id)}, r.millis, r.retries, strings.Clone(r.group),
		strings.Clone(r.clientHost), true})
}

func (p *pendingReports) add(b pendingReport) {
	if p.at == nil {
		p.at = map[reportKey]int{}
	}
	if i, ok := p.at[b.key]; ok {
		p.ring[i] = b
		return
	}
	if len(p.ring) < maxPending {
		p.at[b.key] = len(p.ring)
		p.ring = append(p.ring, b)
		return
	}
	if old := &p.ring[p.next]; old.live {
		delete(p.at, old.key)
	}
	p.ring[p.next], p.at[b.key] = b, p.next
	p.next = (p.next + 1) % maxPending
}

func (p *pendingReports) take(request, id string) (pendingReport, bool) {
	k := reportKey{request, id}
	i, ok := p.at[k]
	if !ok {
		return pendingReport{}, false
	}
	b := p.ring[i]
	delete(p.at, k)
	p.ring[i] = pendingReport{}
	return b, true
}
