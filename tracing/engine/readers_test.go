package engine_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/engine/enginetest"
)

// keeper is a writer that holds rows until a query arrives.
type keeper struct {
	sync.Mutex
	kept, wrote int
	fails       error
}

func (k *keeper) write(ctx context.Context, c *http.Client) error {
	k.Lock()
	defer k.Unlock()
	if k.fails != nil {
		<-ctx.Done()
		return k.fails
	}
	if k.kept > 0 {
		err := askFor(c, fmt.Sprintf("INSERT INTO kept SELECT number FROM numbers(%d)", k.kept))
		if err != nil {
			return err
		}
		k.wrote, k.kept = k.wrote+1, 0
	}
	return nil
}

func (k *keeper) keep(n int) { k.Lock(); defer k.Unlock(); k.kept += n }

func askFor(c *http.Client, sql string, answer ...*string) error {
	a, err := c.Post("http://localhost/", "text/plain", strings.NewReader(sql))
	if err != nil {
		return err
	}
	defer a.Body.Close()
	var text string
	_, err = fmt.Fscanln(a.Body, &text)
	if a.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %w", sql, a.Status, err)
	}
	if len(answer) > 0 {
		*answer[0] = text
	}
	return nil
}

// A query on either socket sees the rows that writers were holding. An unresponsive writer delays
// only one query.
func TestQueriesSeeHeldRows(t *testing.T) {
	t.Parallel()
	e := enginetest.New(t, t.TempDir())
	client := func(dial func(context.Context) (net.Conn, error)) *http.Client {
		transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dial(ctx)
		}}
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Transport: transport}
	}
	c, only := client(e.Dial), client(e.DialReadOnly)
	err := askFor(c, "CREATE TABLE kept (n UInt64) ENGINE = MergeTree ORDER BY n")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	keepers := [2]keeper{}
	var all [2]*engine.Readers
	var ended sync.WaitGroup
	defer ended.Wait()
	defer cancel()
	fromElsewhere := func(context.Context) (net.Conn, error) { // the second keeper is on another node
		here, there := net.Pipe()
		go func() { _ = e.ServeStream(ctx, there) }()
		return here, nil
	}
	for i, dial := range []func(context.Context) (net.Conn, error){e.Dial, fromElsewhere} {
		all[i] = engine.NewReaders(dial, func(ctx context.Context) error { return keepers[i].write(ctx, c) })
		ended.Go(func() { all[i].Run(ctx) })
	}
	testenv.Eventually(t, "the first answer", func() bool { return all[0].Ask() && all[1].Ask() })
	sees := func(c *http.Client, want string) {
		t.Helper()
		var got string
		err := askFor(c, "SELECT count() FROM kept", &got)
		if err != nil || got != want {
			t.Errorf("%s rows, expected %s; %v", got, want, err)
		}
	}
	keepers[0].keep(3)
	keepers[1].keep(4)
	sees(c, "7")
	keepers[0].keep(1)
	time.Sleep(time.Second) // reads within a second share one flush; see TestReadGateCoalescesReads
	sees(only, "8")
	if keepers[0].wrote != 2 || keepers[1].wrote != 1 {
		t.Errorf("%d and %d writes, expected 2 and 1", keepers[0].wrote, keepers[1].wrote)
	}
	time.Sleep(time.Second) // the next read would request a flush again
	for _, sql := range []string{"SELECT 1", "INSERT INTO kept VALUES (1)"} {
		keepers[0].keep(1)
		err := askFor(c, sql)
		if err != nil || keepers[0].kept != 1 {
			t.Errorf("%s had rows written; %v", sql, err)
		}
		keepers[0].kept = 0
	}

	keepers[1].Lock()
	keepers[1].fails = errors.New("its store is slow")
	keepers[1].Unlock()
	began := time.Now()
	sees(c, "9")
	if took := time.Since(began); took < time.Second {
		t.Errorf("the reader waited %s for a writer that does not answer", took)
	}
}

// Rows must not be held while the engine is down, because nothing would flush them.
func TestNoHoldWithoutEngine(t *testing.T) {
	t.Parallel()
	e := enginetest.New(t, t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	r := engine.NewReaders(e.Dial, func(context.Context) error { return nil })
	var ended sync.WaitGroup
	defer ended.Wait()
	defer cancel()
	ended.Go(func() { r.Run(ctx) })
	testenv.Eventually(t, "the first answer", r.Ask)
	err := e.Close()
	if err != nil {
		t.Error(err)
	}
	testenv.Eventually(t, "the end", func() bool { return !r.Ask() })
}
