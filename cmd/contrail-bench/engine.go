package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// An engine is a client of a node's embedded trail engine.
type engine struct{ readOnly, readWrite *http.Client }

func socketClient(path string, timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout,
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", path)
		}}}
}

// engineOf waits until the engine of the node in dir responds. On a new machine, its library is downloaded first.
func engineOf(dir string) (*engine, error) {
	run := filepath.Join(dir, "trail", "run")
	e := &engine{socketClient(filepath.Join(run, "engine-ro.sock"), 10*time.Second),
		socketClient(filepath.Join(run, "engine.sock"), time.Hour)}
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if _, err := e.query("SELECT 1"); err == nil || time.Since(began) > 3*time.Minute {
			return e, err
		}
	}
}

// awaitTables waits until the trail's tables exist. Creating them costs the engine a second of CPU time.
func (e *engine) awaitTables() error {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		_, err := e.query("SELECT throwIf(count() = 0) FROM system.tables WHERE name = 'otel_traces_trace_id_ts'") // the last table to be created
		if err == nil || time.Since(began) > time.Minute {
			return err
		}
	}
}

// merged counts the messages that were merged at least once.
func (e *engine) merged() (int64, error) {
	return e.query("SELECT sum(rows) FROM system.parts WHERE active AND level > 0 AND database = 'contrail' AND " +
		"table = 'messages'")
}

// mergeAll merges all parts of the tables that grow with the number of messages.
func (e *engine) mergeAll(ctx context.Context) error {
	for _, table := range []string{"messages", "places", "deliveries", "settlements"} {
		if _, err := post(ctx, e.readWrite, "OPTIMIZE TABLE contrail."+table+" FINAL"); err != nil {
			return err
		}
	}
	return nil
}

// query runs a query that returns one number.
func (e *engine) query(query string) (int64, error) {
	text, err := post(context.Background(), e.readOnly, query)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(strings.TrimSpace(text), 10, 64)
}

func post(ctx context.Context, c *http.Client, statement string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://engine/", strings.NewReader(statement))
	if err != nil {
		return "", err
	}
	response, err := c.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(io.LimitReader(response.Body, 1<<16))
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("engine: %s: %s", response.Status, b)
	}
	return string(b), err
}
