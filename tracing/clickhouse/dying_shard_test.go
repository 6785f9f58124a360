//go:build exhaustive

package clickhouse

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// mortalShards is a trail on two real servers, one of which a test kills.
type mortalShards struct {
	*Reader
	addrs [2]string
	kill  func(server int)
	dead  [2]atomic.Bool
	// next, if set, serves the next query that reads messages from all shards.
	next atomic.Pointer[interception]
}

// An interception gets the index of the server that was asked, and a function that sends it a query.
type interception func(w http.ResponseWriter, asked int, sql string, send func(w http.ResponseWriter, sql string))

const mortalMessages = 40

func newMortalShards(t *testing.T) *mortalShards {
	m := &mortalShards{}
	addrs, kill := enginetest.NewMortalServers(t)
	m.addrs, m.kill = addrs, func(server int) { m.dead[server].Store(true); kill(server) }
	m.Reader = open(t, Options{Addr: m.front(t, 0) + ";" + m.front(t, 1), Cluster: enginetest.Sharded, KeepFor: testKeepFor})
	for _, shard := range m.shards {
		ready(t, shard.all())
		write(t, shard.all(), "t", func(b trail.Sink) {
			for i := range mortalMessages { // a Member shows half of them on each shard
				b.Message(new(testMessage(i)))
			}
		})
	}
	ready(t, m.Reader)
	m.Follow(func() trail.Status { return trail.Status{ShippedToMicros: 1 << 62} })
	return m
}

// front returns the address of a proxy that dies with its server.
func (m *mortalShards) front(t *testing.T, server int) string {
	member := enginetest.NewMember(t, m.addrs[server], nil)
	member.Shard = strconv.Itoa(server + 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if m.dead[server].Load() {
			panic(http.ErrAbortHandler)
		}
		send := func(w http.ResponseWriter, sql string) {
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(sql)), int64(len(sql))
			member.ServeHTTP(w, r)
		}
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte(".messages_all")) {
			if intercept := m.next.Swap(nil); intercept != nil {
				(*intercept)(w, server, string(body), send)
				return
			}
		}
		send(w, string(body))
	}))
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String()
}

// isReading reports whether a server has begun to read rows for a query of the other one.
func (m *mortalShards) isReading(server int) bool {
	resp, err := http.Post("http://"+m.addrs[server], "text/plain",
		strings.NewReader("SELECT count() FROM system.processes WHERE NOT is_initial_query AND read_rows > 0"))
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	n, _ := io.ReadAll(resp.Body)
	return string(n) == "1\n"
}

// killOther slows a query down, and kills the shard that sends its rows to the server that was asked.
func (m *mortalShards) killOther(w http.ResponseWriter, asked int, sql string, send func(http.ResponseWriter, string)) {
	go func() {
		for end := time.Now().Add(testenv.Timeout); !m.isReading(1-asked) && time.Now().Before(end); {
			time.Sleep(5 * time.Millisecond)
		}
		m.kill(1 - asked)
	}()
	send(w, strings.Replace(sql, " WHERE ", " WHERE sleep(2) = 0 AND ", 1))
}

// killAsked kills the server that was asked when half of its response has arrived.
func (m *mortalShards) killAsked(w http.ResponseWriter, asked int, sql string, send func(http.ResponseWriter, string)) {
	whole := httptest.NewRecorder()
	send(whole, sql)
	maps.Copy(w.Header(), whole.Header())
	_, _ = w.Write(whole.Body.Bytes()[:whole.Body.Len()/2])
	w.(http.Flusher).Flush()
	m.kill(asked)
	panic(http.ErrAbortHandler)
}

func TestShardDiesDuringASearch(t *testing.T) {
	for _, victim := range []string{"other", "asked"} {
		for _, question := range []string{"search", "lifecycle"} {
			t.Run(victim+"/"+question, func(t *testing.T) {
				m := newMortalShards(t)
				m.next.Store(new(map[string]interception{"other": m.killOther, "asked": m.killAsked}[victim]))
				ctx := trail.AllowPartial(t.Context())
				if question == "lifecycle" {
					l, err := m.Lifecycle(ctx, "ID000001")
					if err != nil || l.Answer != trail.Found && l.Answer != trail.NotRecorded || l.Coverage.PartialReason() == "" {
						t.Errorf("got %s, %q, %+v, %v", l.Answer, l.Reason, l.Coverage, err)
					}
					return
				}
				q := trail.Query{FromMicros: at, ToMicros: at + 10e6} // one window, so the first query has rows
				got, err := m.Search(ctx, q)
				if err != nil || got.Answer != trail.Found || got.Coverage.PartialReason() == "" {
					t.Fatalf("got %s, %q, %+v, %v", got.Answer, got.Reason, got.Coverage, err)
				}
				survivors, err := m.Search(ctx, q)
				if n := len(got.Messages); err != nil || n == mortalMessages || n != len(survivors.Messages) {
					t.Errorf("got %d messages, and the surviving shard has %d: %v", n, len(survivors.Messages), err)
				}
			})
		}
	}
}

// Streams are counted, so they must fail instead of ending early.
func TestShardDiesDuringAStream(t *testing.T) {
	for victim := range 2 {
		t.Run(fmt.Sprint("shard ", victim+1), func(t *testing.T) {
			m := newMortalShards(t)
			rows := 0
			err := m.snapshot().stream(t.Context(), func(driver.Rows) error {
				if rows++; rows == 100_000 {
					m.kill(victim)
				}
				return nil
			}, "SELECT number FROM cluster('sharded', numbers(1000000000))")
			if rows < 100_000 || !errors.Is(err, errShardDown) {
				t.Errorf("got %d rows and %.500v", rows, err)
			}
		})
	}
}
