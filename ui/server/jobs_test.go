package server

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// A slowLedger delays the first query of each reconciliation. The tests that use it run on synctest's clock.
type slowLedger struct {
	trail.Reader
	delay, started, running atomic.Int64
	restricted              atomic.Bool // whether the last reader was restricted to a team
}

func (l *slowLedger) Basis(ctx context.Context, q trail.LedgerQuery) (trail.Basis, error) {
	l.started.Add(1)
	l.running.Add(1)
	defer l.running.Add(-1)
	select {
	case <-time.After(time.Duration(l.delay.Load())):
		return l.Reader.Basis(ctx, q)
	case <-ctx.Done():
		return trail.Basis{}, ctx.Err()
	}
}

func slowConsole(t *testing.T, users sources.People, delay time.Duration) (*console, *slowLedger) {
	c, ledger := ledgerConsole(t, users)
	slow := &slowLedger{Reader: ledger}
	slow.delay.Store(int64(delay))
	c.o.ReadTrail = func(scope trail.Scope) trail.Reader {
		slow.restricted.Store(scope.Names != nil)
		return slow
	}
	return c, slow
}

const statementPath = "/api/v1/reconciliation" + reconciled

func asJob(r *http.Request) { r.Header.Set("Accept", call.MediaLines) }

// inBackground starts a GET request, and returns once it is blocked. The returned function waits for the response.
func inBackground(c *console, path string, change ...func(*http.Request)) func() *httptest.ResponseRecorder {
	done := make(chan *httptest.ResponseRecorder, 1)
	go func() { done <- request(c, http.MethodGet, path, change...) }()
	synctest.Wait()
	return func() *httptest.ResponseRecorder { return <-done }
}

// jobLines returns the progress and the last line of a job.
func jobLines(t *testing.T, w *httptest.ResponseRecorder) (progress []api.JobProgress, last api.JobLine) {
	t.Helper()
	if w.Code != http.StatusOK || w.Header().Get("Content-Type") != call.MediaLines {
		t.Fatalf("not a job: %d %s", w.Code, w.Body)
	}
	for text := range strings.Lines(w.Body.String()) {
		if last.Result != nil || last.Problem != nil {
			t.Fatalf("a line follows the last: %s", text)
		}
		last = api.JobLine{}
		if err := json.Unmarshal([]byte(text), &last); err != nil {
			t.Fatal(err)
		}
		if last.Progress != nil {
			progress = append(progress, *last.Progress)
		}
	}
	return progress, last
}

func wantResult(t *testing.T, w *httptest.ResponseRecorder) (waited int) {
	t.Helper()
	progress, last := jobLines(t, w)
	if last.Result == nil {
		t.Fatalf("no result: %+v", last.Problem)
	}
	for _, p := range progress {
		if p.Waiting {
			waited++
		}
	}
	return waited
}

func TestJobOutlastsTheUsualLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, slow := slowConsole(t, nil, 10*time.Minute+time.Second/2)
		wantProblem(t, c.get(t, statementPath), http.StatusServiceUnavailable, "50s", call.MediaLines)
		wantProblem(t, c.get(t, statementPath, "Accept", call.MediaJSON+", "+call.MediaLines), http.StatusServiceUnavailable)
		progress, last := jobLines(t, request(c, http.MethodGet, statementPath, asJob))
		var s api.Reconciliation
		if err := json.Unmarshal(last.Result, &s); err != nil || s.Stored != 3 || len(progress) != 600 {
			t.Errorf("got %d progress lines and %s, %v", len(progress), last.Result, err)
		}
		if w := c.get(t, "/api/v1/reconciliation/export"+reconciled+"&format=csv"); strings.Count(w.Body.String(), "\n") != 4 ||
			w.Result().Trailer.Get(api.TruncatedTrailer) != "" {
			t.Errorf("the export is incomplete: %s", w.Body)
		}
		slow.delay.Store(int64(2 * call.JobTimeout))
		w := request(c, http.MethodGet, statementPath, asJob)
		if _, last := jobLines(t, w); last.Problem == nil || last.Problem.Status != http.StatusServiceUnavailable ||
			!strings.Contains(last.Problem.Detail, call.JobTimeout.String()) || last.Problem.ID != w.Header().Get("X-Request-Id") {
			t.Errorf("got %+v", last.Problem)
		}
		wantProblem(t, request(c, http.MethodGet, "/api/v1/reconciliation?topic=orders&group=biling", asJob), http.StatusNotFound)
	})
}

func TestJobReportsProgressAndProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newConsole(t, nil)
		if err := c.add(&Operation{"slow", "/slow", getJob(func(c *call.Call, _ *call.None) (*api.None, error) {
			_, err := c.AcquireJob(time.Minute)
			c.Progress(3, 10)
			time.Sleep(1500 * time.Millisecond)
			return nil, errors.Join(err, errors.New("a secret"))
		}), view, clusterOnly, masked.Metadata, onlyDenials, "Slow"}); err != nil {
			t.Fatal(err)
		}
		w := c.get(t, "/api/v1/slow", "Accept", call.MediaLines, "Accept-Encoding", "gzip")
		z, err := gzip.NewReader(w.Body)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(z)
		w.Body.Write(text)
		progress, last := jobLines(t, w)
		if err != nil || len(progress) != 1 || progress[0] != (api.JobProgress{Done: 3, Total: 10}) || last.Problem == nil ||
			last.Problem.Status != http.StatusInternalServerError || strings.Contains(string(text), "secret") {
			t.Errorf("got %s, %v", text, err)
		}
	})
}

func TestInterruptedJobStopsItsQuery(t *testing.T) {
	for name, status := range map[string]int{"client": 499, "user": http.StatusUnauthorized, "node": http.StatusServiceUnavailable} {
		synctest.Test(t, func(t *testing.T) {
			users := &fakeUsers{by: map[string]sources.User{"bob": {Name: "bob"}}}
			c, slow := slowConsole(t, users, 30*time.Minute)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			response := inBackground(c, statementPath, asJob, signedIn(t, c, "bob"), func(r *http.Request) { *r = *r.WithContext(ctx) })
			time.Sleep(time.Minute)
			switch name {
			case "client":
				cancel()
			case "user":
				users.set(sources.User{Name: "bob", Mark: "new secret"})
			case "node":
				_ = c.Close()
			}
			time.Sleep(time.Minute)
			synctest.Wait()
			if n := slow.running.Load() + int64(c.Queries.Used+c.HeavyQueries.Used+c.LongJobs.Used); n != 0 {
				t.Errorf("%s: %d queries and slots remain", name, n)
			}
			if _, last := jobLines(t, response()); last.Problem == nil || last.Problem.Status != status {
				t.Errorf("%s: got %+v", name, last)
			}
		})
	}
}

func TestQueryThatFillsTheHeapIsStopped(t *testing.T) {
	const mib = 1 << 20
	for _, tc := range []struct {
		before, during int64
		stopped        bool
	}{{100 * mib, 800 * mib, false}, {100 * mib, 900 * mib, true}, {900 * mib, 910 * mib, false}, {900 * mib, 950 * mib, true}} {
		for _, path := range []string{statementPath, "/api/v1/reconciliation/export" + reconciled + "&format=csv"} {
			synctest.Test(t, func(t *testing.T) {
				c, _ := slowConsole(t, nil, 20*time.Second)
				limits := memory.NewLimits(1000 * mib)
				c.o.Heap = &limits.Heap
				limits.SetHeap(tc.before)
				response := inBackground(c, path, asJob)
				limits.SetHeap(tc.during)
				if w := response(); tc.stopped {
					wantProblem(t, w, http.StatusServiceUnavailable, "850 MiB", "memoryBytes")
				} else if w.Code != http.StatusOK || strings.Contains(w.Body.String(), `"problem"`) {
					t.Errorf("%+v: got %d %s", tc, w.Code, w.Body)
				}
			})
		}
	}
}

func TestLongJobsLeaveSlotsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, slow := slowConsole(t, nil, 10*time.Minute)
		var jobs []func() *httptest.ResponseRecorder
		for range call.MaxLongJobs + call.MaxHeavyQueries {
			jobs = append(jobs, inBackground(c, statementPath, asJob))
			time.Sleep(time.Minute)
		}
		if n := slow.running.Load(); n != int64(len(jobs)) {
			t.Fatalf("%d jobs are running although no request waits, want %d", n, len(jobs))
		}
		slow.delay.Store(0)
		if s := decode[api.Reconciliation](t, c.get(t, statementPath)); s.Stored != 3 {
			t.Errorf("got %+v", s)
		}
		yielded := 0
		for i, response := range jobs {
			if wantResult(t, response()) > 0 {
				if yielded++; i < call.MaxLongJobs {
					t.Errorf("job %d lost its slot for long jobs", i)
				}
			}
		}
		if got := slow.started.Load(); yielded == 0 || got != int64(len(jobs)+1+yielded) {
			t.Errorf("%d jobs yielded, and %d queries started", yielded, got)
		}
	})
}

func TestTeamsJobIsRestrictedAndKeepsToItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, slow := slowConsole(t, &fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser}}, 20*time.Second)
		c.broker.topics["bills"] = inspect.Topic{Name: "bills"}
		team, path := signedIn(t, c, teamUser.Name), "/api/v1/reconciliation?topic=bills&group=billing"
		wantProblem(t, request(c, http.MethodGet, statementPath, team, asJob), http.StatusNotFound)
		first, second := inBackground(c, path, team, asJob), inBackground(c, path, team, asJob)
		if n := slow.running.Load(); n != 1 || !slow.restricted.Load() {
			t.Errorf("%d queries are running; restricted: %v", n, slow.restricted.Load())
		}
		if a, b := wantResult(t, first()), wantResult(t, second()); a != 0 || b == 0 {
			t.Errorf("the jobs waited %d and %d times", a, b)
		}
	})
}

func TestJobsResultIsThePlainResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock stands still, so both responses describe the same moment
		ledger, _ := ledgerConsole(t, &fakeUsers{by: map[string]sources.User{"bob": {Name: "bob"}}})
		bob := signedIn(t, ledger, "bob")
		same := func(c *console, method, path string, change ...func(*http.Request)) string {
			t.Helper()
			change = append(change, func(r *http.Request) {
				r.Header.Set(api.LanguageHeader, "zh")
				r.Body = io.NopCloser(strings.NewReader(`{"keys":["=k0"]}`))
			})
			plain := request(c, method, apiPrefix+path, change...)
			_, last := jobLines(t, request(c, method, apiPrefix+path, append(change, asJob)...))
			if plain.Header().Get("Content-Type") != call.MediaJSON || plain.Body.String() != string(last.Result) {
				t.Errorf("%s: got %.500s and %.500s", path, plain.Body, last.Result)
			}
			return string(last.Result)
		}
		same(ledger, http.MethodGet, "/reconciliation"+reconciled, bob)
		same(ledger, http.MethodPost, "/reconciliation/keys"+reconciled, bob)
		past, _ := reviewConsole(t)
		same(past, http.MethodGet, "/review?exhaustive=1")
		withoutRight := func(r *http.Request) {
			*r = *r.WithContext(context.WithValue(r.Context(), masked.ReadableKey{}, func(string) bool { return false }))
		}
		if got := same(past, http.MethodGet, "/review", withoutRight); strings.Contains(got, "secret") {
			t.Errorf("the keys are not redacted: %.500s", got)
		}
		rule := registry.Edit{Kind: masking.RegistryKind, Name: "orders", Spec: []byte(`{"keys":true}`)}
		if err := ledger.o.Registry.Change(t.Context(), &registry.Change{Edits: []registry.Edit{rule}}); err != nil {
			t.Fatal(err)
		}
		if got := same(ledger, http.MethodGet, "/reconciliation/messages"+reconciled, bob); !strings.Contains(got, "ID0") ||
			strings.Contains(got, "=k0") {
			t.Errorf("the keys are not masked: %s", got)
		}
	})
}

func TestStepIsAMultipleOfTheTrailsCells(t *testing.T) {
	c, _ := ledgerConsole(t, nil)
	for query, want := range map[string]time.Duration{"&from=1m&step=2s": 2 * time.Second, "&from=1m&step=7s": 10 * time.Second,
		"&from=1h&step=1s": 20 * time.Second, "&from=1h&step=1m": time.Minute} {
		if got := decode[api.Reconciliation](t, c.get(t, statementPath+query)).StepMicros; got != want.Microseconds() {
			t.Errorf("%s: got %d µs, want %v", query, got, want)
		}
	}
}
