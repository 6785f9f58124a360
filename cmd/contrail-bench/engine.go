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

// An engine is a client of a node's embedded trail engine, for queries that return one number.
type engine struct{ http.Client }

// engineOf waits until the engine of the node in dir responds. On a new machine, its library is downloaded first.
func engineOf(dir string) (*engine, error) {
	socket := filepath.Join(dir, "trail", "run", "engine-ro.sock")
	e := &engine{http.Client{Timeout: 10 * time.Second,
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}}}}
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if _, err := e.query("SELECT 1"); err == nil || time.Since(began) > 3*time.Minute {
			return e, err
		}
	}
}

// awaitTables waits until the trail's tables exist. Creating them costs the engine a second of CPU time.
func (e *engine) awaitTables() error {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		_, err := e.query("SELECT count() FROM contrail.messages")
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

func (e *engine) query(query string) (int64, error) {
	a, err := e.Post("http://engine/", "text/plain", strings.NewReader(query))
	if err != nil {
		return 0, err
	}
	defer a.Body.Close()
	b, err := io.ReadAll(io.LimitReader(a.Body, 1<<16))
	if err != nil {
		return 0, err
	}
	if a.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("engine: %s: %s", a.Status, b)
	}
	return strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64)
}
