package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Member is one consumer of a group beside the others. Rates are per second of the time in which it was there.
type Member struct {
	ClientID     string  `json:"clientId"`
	Addr         string  `json:"addr"`
	Language     string  `json:"language"`
	Version      string  `json:"version"`
	Online       bool    `json:"online"`
	ConnectedAt  int64   `json:"connectedAt"` // ms; 0: not online
	Queues       int     `json:"queues"`      // that it owns now; -1: members share all queues, or it is not known
	Taken        float64 `json:"takenPerSecond"`
	Acknowledged float64 `json:"acknowledgedPerSecond"`
	InHand       int64   `json:"inHand"`                 // messages taken and not acknowledged
	Oldest       int64   `json:"oldestMicros"`           // how long it has had the oldest of them; 0: not known
	LastAck      int64   `json:"lastAcknowledgedMicros"` // when it acknowledged last; 0: not in the sample
	Held         Time    `json:"held"`                   // from taking to acknowledging a message
	// between two messages that it finishes, while it always has more in hand; 0: it has not
	Pace       int64  `json:"paceMicros"`
	Processing Time   `json:"processing"` // as the client itself says
	Threads    int    `json:"threads"`    // 0: not known
	Retries    int64  `json:"retries"`    // messages that it took again
	Failed     int64  `json:"failed"`     // messages that it sent back
	Expired    int64  `json:"expired"`    // messages that it did not acknowledge in time
	Mark       string `json:"mark"`       // hung, slow, loaded or failing according to a finding; idle; or empty
}

// Marks of a Member.
const (
	Hung    = "hung"
	Slow    = "slow"
	Loaded  = "loaded"
	Failing = "failing"
	Idle    = "idle"
)

// Members are a group's consumers side by side.
type Members struct {
	Answer Sentence   `json:"answer"` // a finding about the consumers, or their speed in the last 30 s
	Notes  []Sentence `json:"notes"`  // about idle consumers
	Since  int64      `json:"sinceMicros"`
	List   []Member   `json:"list"`
}

// measure returns each consumer's figures for the range.
func measure(l *Look) []Member {
	t := tally{l: l, at: map[string]int{}, hands: handsOf(l)}
	for i := range l.Group.Members {
		t.online(&l.Group.Members[i])
	}
	owners := l.owners()
	shared := l.shared() || len(owners) == 0
	for i := range t.list {
		t.list[i].Queues = -1
		if !shared && t.list[i].Online {
			t.list[i].Queues = 0
		}
	}
	for queue, client := range owners {
		if i, ok := t.at[client]; ok && !shared && !isRetry(queue.Topic) {
			t.list[i].Queues++
		}
	}
	for i := range l.Work.Members {
		t.worked(&l.Work.Members[i])
	}
	t.held(inHand(l.Group.Queues, owners))
	for i := range l.Work.Reported {
		t.reported(&l.Work.Reported[i])
	}
	for id, a := range l.Asked {
		if i, ok := t.at[id]; ok && a.Failed == "" {
			t.list[i].Threads = a.Threads
			if t.list[i].Processing.How == "" && a.ConsumeMicros > 0 {
				t.list[i].Processing = Time{How: HowAsked, Low: a.ConsumeMicros, Median: a.ConsumeMicros}
			}
		}
	}
	return t.list
}

// tally collects what is known of each member.
type tally struct {
	l     *Look
	list  []Member
	at    map[string]int
	hands map[string]*hand
}

func (t *tally) member(id string) *Member {
	i, ok := t.at[id]
	if !ok {
		i = len(t.list)
		t.at[id] = i
		t.list = append(t.list, Member{ClientID: id, Queues: -1})
	}
	return &t.list[i]
}

func (t *tally) online(m *inspect.Member) {
	one := t.member(m.ClientID)
	if one.Online && one.ConnectedAt >= m.ConnectedAt { // a client has a connection to each broker group
		return
	}
	one.Online, one.Addr, one.Language, one.Version, one.ConnectedAt = true, m.Addr, m.Language, m.Version,
		m.ConnectedAt
}

func (t *tally) worked(w *trail.MemberWork) {
	if w.Client == "" || w.Taken == 0 && w.Acknowledged == 0 { // "": who reconnected, and had not said who it is
		return
	}
	m := t.member(w.Client)
	if !m.Online {
		m.Addr, m.Language, m.Version = w.Addr, w.Language, w.Version
	}
	began := max(t.l.Work.WorkMicros, m.ConnectedAt*1000)
	if w.FirstMicros > 0 { // it may have been there before it connected last
		began = min(began, w.FirstMicros)
	}
	ended := t.l.ToMicros
	if !m.Online {
		began, ended = max(began, w.FirstMicros), max(w.LastMicros, began+second)
	}
	seconds := max(1, float64(ended-began)/float64(second))
	m.Taken, m.Acknowledged = float64(w.Taken)/seconds, float64(w.Acknowledged)/seconds
	m.Retries, m.Failed = int64(w.Again), int64(w.SentBack)
}

// held adds what members have in hand: of now as the broker says, else as the trail does.
func (t *tally) held(now map[string]int64) {
	for id, h := range t.hands {
		i, ok := t.at[id]
		if !ok {
			continue
		}
		m := &t.list[i]
		m.Expired, m.LastAck = h.expired, h.since
		if len(h.exact) > 0 {
			m.Held = timeOf(h.exact)
		} else {
			m.Held = timeOfCommits(h.until, h.looks)
		}
		if !m.Online || h.messages == 0 {
			continue
		}
		m.InHand = h.messages
		if h.oldest > 0 {
			m.Oldest = max(1, t.l.ToMicros-h.oldest)
		}
	}
	defer t.paced()
	if !t.l.Current() {
		return
	}
	for i := range t.list {
		m := &t.list[i]
		if m.Queues < 0 {
			continue
		}
		m.InHand = now[m.ClientID]
		if m.InHand == 0 {
			m.Oldest = 0
		}
	}
}

// paced says how fast those are who never wait for a message.
func (t *tally) paced() {
	for i := range t.list {
		m := &t.list[i]
		if m.Held.How == "" && m.InHand > 0 && m.Acknowledged > 0 && m.Oldest >= 2*rareMicros {
			// it works on what it took before the sample: a message takes at least as long as the oldest is there
			m.Held = Time{How: HowCommits, Low: m.Oldest, Median: m.Oldest, Messages: 1}
		}
		if m.InHand > 0 && m.Held.Low >= rareMicros && m.Acknowledged > 0 {
			m.Pace = int64(float64(second) / m.Acknowledged)
		}
	}
}

// reported adds what a client's trace says. It has a client ID of its own there: the address tells, unless several
// members have it.
func (t *tally) reported(r *trail.ReportedWork) {
	if r.Messages < medianOf {
		return
	}
	found := -1
	for i := range t.list {
		id := t.list[i].ClientID
		same := id == r.Client || id == r.Addr || r.Addr != "" && strings.HasPrefix(id, hostOf(r.Addr)+"@")
		if !same {
			continue
		}
		if found >= 0 {
			return
		}
		found = i
	}
	if found < 0 {
		return
	}
	one := Time{How: HowReported, Low: int64(r.P50), Median: max(1, int64(r.P50)), Messages: int64(r.Messages)}
	if r.Messages >= p99Of {
		one.P99 = int64(r.P99)
	}
	t.list[found].Processing = one
}

func hostOf(addr string) string {
	host, _, _ := strings.Cut(addr, ":")
	return host
}

// sorted puts unhealthy consumers first and offline ones last.
func sorted(list []Member) {
	rank := []string{Hung, Slow, Loaded, Failing, Idle, ""}
	slices.SortStableFunc(list, func(a, b Member) int {
		if a.Online != b.Online {
			return map[bool]int{true: -1, false: 1}[a.Online]
		}
		return cmp.Or(slices.Index(rank, a.Mark)-slices.Index(rank, b.Mark), strings.Compare(a.ClientID, b.ClientID))
	})
}
