package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/test/harness"
)

// Pauses between the messages of one worker.
const (
	fullLoad  = 2 * time.Millisecond
	lightLoad = 15 * time.Millisecond
)

// Row is one row of the fault matrix.
type Row struct {
	Number   int
	Fault    string
	Workload string
	Options  harness.ClusterOptions
	Body     int           // body size of the background load; 0 means 200
	Pause    time.Duration // between a worker's messages; 0 means fullLoad, or lightLoad when rows run in parallel
	Allowed  []string      // texts of ERROR log lines that are expected with this fault
	Alone    bool          // the row needs both cores of a small machine, so no other row runs beside it
	// Run injects faults until Round.Until. Heal, if set, repairs what Run leaves broken.
	Run  func(r *Round)
	Heal func(r *Round)
	Skip string // why only the simulator can inject this fault
}

// AllRows returns the rows, ordered by number.
func AllRows() (rows []*Row) {
	rows = append(rows, processRows()...)
	rows = append(rows, networkRows()...)
	rows = append(rows, diskRows()...)
	rows = append(rows, damageRows()...)
	rows = append(rows, clientRows()...)
	rows = append(rows, memberRows()...)
	rows = append(rows, timerRows()...)
	rows = append(rows, txnRows()...)
	rows = append(rows, deliveryRows()...)
	slices.SortFunc(rows, func(a, b *Row) int { return a.Number - b.Number })
	return rows
}

// Round is one run of a row.
type Round struct {
	*harness.Cluster
	Row    *Row
	T      testing.TB
	Until  time.Time
	P      *Producers // the background load
	O      *Producers // ordered: one queue per worker
	Reg    *Register
	Topic  string
	Notes  []string
	Bad    []string
	Began  time.Time
	Healed time.Time
	Away   map[int]string // nodes that have left the cluster, with the reason
	data   map[string]any
	mu     sync.Mutex // guards Notes and Bad
}

// routeFor is the route refresh interval of the background load. It is short, so that gaps measure the cluster and not
// stale routes.
const routeFor = 100 * time.Millisecond

// maxProblems limits the problems that a round records.
const maxProblems = 30

// Note adds a remark to the result.
func (r *Round) Note(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// Fail records a problem, which fails the row.
func (r *Round) Fail(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.Bad) < maxProblems {
		r.Bad = append(r.Bad, fmt.Sprintf(format, args...))
	}
}

// More waits for d, but not beyond r.Until, and reports whether there is time for another fault.
func (r *Round) More(d time.Duration) bool {
	time.Sleep(min(d, max(0, time.Until(r.Until))))
	return time.Now().Before(r.Until)
}

// An Outcome is the result of a round.
type Outcome struct {
	Row              *Row
	V                *Verdict
	GapAny, GapGroup time.Duration
	Serving          time.Duration
	Health           string
	Notes, Bad       []string
}

// Result returns "passed", "FAILED" or "not run".
func (o *Outcome) Result() string {
	switch {
	case o.Row.Skip != "":
		return "not run"
	case len(o.Bad) > 0:
		return "FAILED"
	}
	return "passed"
}

// Header is the header of the Markdown table of outcomes.
const Header = "| row | fault | workload | sent | acked | unknown | lost | copies explained | unexplained | longest gap: any group | one group | serving again after | verdict | remarks |\n" +
	"|---|---|---|---|---|---|---|---|---|---|---|---|---|---|"

// Line formats the outcome as a table row.
func (o *Outcome) Line() string {
	r := o.Row
	if o.V == nil {
		return fmt.Sprintf("| %d | %s | %s | | | | | | | | | | %s | %s |", r.Number, r.Fault, r.Workload, o.Result(),
			cell(append([]string{r.Skip}, append(o.Bad, o.Notes...)...)))
	}
	v := o.V
	return fmt.Sprintf("| %d | %s | %s | %d | %d | %d | %d | %d | %d | %v | %v | %v | %s | %s |", r.Number, r.Fault,
		r.Workload, v.Sent, v.Acked, v.Unknown, v.Lost,
		v.Explained, v.Unexplained, ms(o.GapAny), ms(o.GapGroup), ms(o.Serving), o.Result(),
		cell(append(append(o.Bad, o.Notes...), o.Health)))
}

func cell(words []string) string {
	s := strings.Join(words, "; ")
	return strings.TrimPrefix(strings.NewReplacer("|", "/", "\n", " ").Replace(s[:min(len(s), 900)]), "; ")
}

func ms(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }

// RunRow runs a row on a new cluster, injecting faults for the given time.
func RunRow(t testing.TB, row *Row, lasts time.Duration) *Outcome {
	t.Helper()
	if row.Skip != "" {
		return &Outcome{Row: row}
	}
	options := row.Options
	options.Namespaces = options.Spare == 0
	c := harness.StartCluster(t, options)
	r := &Round{Cluster: c, Row: row, T: t, Topic: "chaos", data: map[string]any{}, Away: map[int]string{}}
	if err := r.startLoad(); err != nil {
		return &Outcome{Row: row, Bad: []string{err.Error()}}
	}
	time.Sleep(2 * time.Second) // run healthy before the fault
	r.Began = time.Now()
	r.Until = r.Began.Add(lasts)
	row.Run(r)
	r.heal()
	return r.judge()
}

func (r *Round) startLoad() error {
	r.P = &Producers{Topic: r.Topic, Workers: 12, Tries: 3, Pause: cmp.Or(r.Row.Pause, fullLoad),
		Body: cmp.Or(r.Row.Body, 200), Servers: r.NameServers(), RouteFor: routeFor}
	r.O = &Producers{Topic: "ordered", Workers: 3, OneQueue: true, Tries: 3, Pause: 5 * time.Millisecond, Body: 100,
		Servers: r.NameServers(), RouteFor: time.Second}
	r.Reg = &Register{C: r.Cluster, Group: harness.Groups[0], Topic: r.Topic, End: r.ackedEnd}
	if err := r.P.Start(); err != nil {
		return err
	}
	r.O.number.Store(1 << 40)
	if err := r.O.Start(); err != nil {
		return err
	}
	r.Reg.Start()
	return nil
}

// ackedEnd returns the offset of a recently acknowledged message in the register's queue, or 0 if there is none.
func (r *Round) ackedEnd() int64 {
	r.P.mu.Lock()
	defer r.P.mu.Unlock()
	for i := len(r.P.hist) - 1; i >= max(0, len(r.P.hist)-500); i-- {
		if s := &r.P.hist[i]; s.Acked && s.At.Group == r.Reg.Group && s.At.Queue == 0 {
			return s.At.Offset
		}
	}
	return 0
}

// heal removes all faults and starts the stopped nodes.
func (r *Round) heal() {
	if r.Row.Heal != nil {
		r.Row.Heal(r)
	}
	if r.Lan != nil {
		r.Lan.Heal()
	}
	for _, p := range r.Proxies {
		p.Delay(0, 0)
		p.Break(0)
		p.Mute(false)
	}
	for _, n := range r.Nodes {
		n.Signal(18) // SIGCONT
		if !n.Running() {
			n.Start()
		}
	}
	r.Healed = time.Now()
}

func (r *Round) judge() *Outcome {
	o := &Outcome{Row: r.Row}
	var ok bool
	o.Serving, ok = r.P.Recovered(r.Healed, 60*time.Second)
	if !ok {
		r.Fail("a broker group still accepts no messages 60 s after the fault")
	}
	o.GapAny = r.P.Gap("", r.Began, r.Healed)
	for _, g := range harness.Groups {
		o.GapGroup = max(o.GapGroup, r.P.Gap(g, r.Began, time.Now()))
	}
	time.Sleep(time.Second)
	r.P.Stop()
	r.O.Stop()
	r.Reg.Stop()
	if finish, ok := r.data["finish"].(func()); ok {
		finish()
	}
	o.Health = r.health()
	r.stored(o)
	r.Reg.Final(r.Away)
	for id, why := range r.Away {
		r.Note("node %d is out: %s", id, why)
	}
	r.Bad = append(r.Bad, r.Reg.Problems...)
	if r.Reg.late > 0 {
		r.Note("%d offset reads returned a commit that was applied late", r.Reg.late)
	}
	for _, n := range r.Nodes {
		r.Bad = append(r.Bad, logErrors(n, 0, r.Row.Allowed...)...)
	}
	o.Notes, o.Bad = r.Notes, append(r.Bad, o.V.Problems...)
	return o
}

// stored checks the queues through all replicas, and compares their logs on disk.
func (r *Round) stored(o *Outcome) {
	o.V = &Verdict{}
	ordered := r.drained(r.O, nil)
	found := r.drained(r.P, o)
	if ordered != nil {
		v := Judge(r.O.History(), ordered)
		r.Bad = append(r.Bad, v.Problems...)
		r.Note("ordered: %d acked, %d copies explained", v.Acked, v.Explained)
	}
	if found != nil {
		o.V = Judge(r.P.History(), found)
		if o.V.Expired > 0 && !strings.Contains(r.Row.Options.Extra, "keepBytes") {
			r.Fail("LOST the first %d acked messages of their queues", o.V.Expired)
		}
	}
	var err error
	for range 10 { // restarted replicas may still be catching up
		err = SameLogs(r.Cluster, r.Away)
		if err == nil {
			return
		}
		time.Sleep(time.Second)
	}
	r.Fail("logs: %v", err)
}

// drained reads all queues through every node. After heavy packet loss a follower may not reach its leader yet and
// return less, so the reads are repeated until they agree.
func (r *Round) drained(p *Producers, _ *Outcome) Found {
	var first Found
	var err error
	for range 10 {
		first, err = r.drainMembers(p.Topic)
		if err == nil {
			return first
		}
		time.Sleep(time.Second)
	}
	r.Fail("drain: %v", err)
	return first
}

func (r *Round) drainMembers(topic string) (first Found, err error) {
	for _, n := range r.Nodes {
		if !n.Running() || r.Away[n.ID] != "" {
			continue
		}
		found, err := drainWithRetries(n, topic)
		if err != nil {
			return first, err
		}
		if first == nil {
			first = found
		} else if err := Same(first, found); err != nil {
			return first, fmt.Errorf("through node %d: %w", n.ID, err)
		}
	}
	return first, nil
}

// drainWithRetries retries DrainAll, because the node may have just restarted.
func drainWithRetries(n *harness.Node, topic string) (found Found, err error) {
	for range 8 {
		found, err = DrainAll(n, topic)
		if err == nil {
			return found, nil
		}
		time.Sleep(time.Second)
	}
	return found, err
}

func (r *Round) health() string {
	var s []string
	for _, n := range r.Nodes {
		s = append(s, healthOf(n).String())
	}
	return "nodes: " + strings.Join(s, ", ")
}
