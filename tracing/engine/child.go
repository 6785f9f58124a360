package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"
)

// childEnv carries ChildOptions to the child process, so that its command line is the owner's business.
const childEnv = "CONTRAIL_ENGINE"

// Names of the sockets in ChildOptions.Sockets.
const (
	socketName         = "engine.sock"
	readOnlySocketName = "engine-ro.sock"
)

// ChildOptions say what the child process runs.
type ChildOptions struct {
	Library     string // libchdb.so
	Dir         string // the engine's data
	Sockets     string // folder of the sockets
	MemoryBytes int64  // cap of the engine's memory
	Threads     int    // threads of one query
	Sessions    int    // queries at a time
	ReadOnly    ReadOnlyLimits

	// NormalPriority leaves the CPU priority, I/O priority and OOM score as the parent's. Tests set it, so that a busy
	// machine does not starve their engine.
	NormalPriority bool `json:"-"`
}

// ReadOnlyLimits bound what a query on the read-only socket may use. They cannot be raised by the query.
type ReadOnlyLimits struct {
	Queries      int // at a time
	MemoryBytes  int64
	ExecutionMax time.Duration
	ResultRows   int64
}

// ChildOptionsFromEnv gives the options that a supervisor left for this process; ok is false in any other process.
func ChildOptionsFromEnv() (o ChildOptions, ok bool, err error) {
	text := os.Getenv(childEnv)
	if text == "" {
		return o, false, nil
	}
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return o, true, fmt.Errorf("%s: %w", childEnv, err)
	}
	return o, true, nil
}

// RunChild is the body of the child process, to be called before anything else: it executes the binary again with the
// same arguments (see confine). It ends when ctx does, or when the parent is gone: the parent holds the other end of
// standard input.
func RunChild(ctx context.Context, o ChildOptions) error {
	ready := os.NewFile(3, "ready")
	fail := func(err error) error {
		if ready != nil {
			_, _ = fmt.Fprintf(ready, "%v\n", err)
			_ = ready.Close()
		}
		return err
	}
	if !o.NormalPriority {
		if err := humble(); err != nil {
			return fail(err)
		}
	}
	if err := confine(o); err != nil {
		return fail(err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel(errors.New("the parent is gone"))
	}()
	lib, err := openLibrary(o.Library)
	if err != nil {
		return fail(err)
	}
	house, err := openHouse(lib, o, slog.New(slog.NewTextHandler(os.Stderr, nil)))
	if err != nil {
		return fail(err)
	}
	if err := house.listen(o); err != nil {
		return fail(err)
	}
	if ready != nil {
		_, _ = io.WriteString(ready, readyLine)
		_ = ready.Close()
	}
	if !o.NormalPriority {
		go lowerMerges(ctx)
	}
	<-ctx.Done()
	return house.close()
}

const readyLine = "ready\n"

// house is the engine with its fronts.
type house struct {
	admin   *admin
	pools   []*pool
	servers []*http.Server
	fronts  [2]*front // writing, read-only
}

// serverConfig holds what no argument can say. Merges are most of what the engine does, and a merge costs a row more
// than its insert: rows are merged by the dozen, not in twos and threes, and without statistics that no query of the
// trail needs. The engine counts its own memory: its cgroup's is the broker's, too, and where there is none it would
// write a stack trace. Each column of a part is written through buffers of max_compress_block_size: at the default
// of 1 MiB they are fresh memory for every insert.
const serverConfig = `<clickhouse><memory_worker_use_cgroup>0</memory_worker_use_cgroup>
<memory_worker_period_ms>200</memory_worker_period_ms><merge_tree>
<min_parts_to_merge_at_once>24</min_parts_to_merge_at_once>
<auto_statistics_types></auto_statistics_types>
<max_compress_block_size>65536</max_compress_block_size>
</merge_tree></clickhouse>
`

func (o ChildOptions) config() string { return filepath.Join(o.Dir, "contrail.xml") }

// arguments are the engine's server settings.
func (o ChildOptions) arguments() []string {
	return []string{
		"--path=" + o.Dir,
		"--max_server_memory_usage=" + strconv.FormatInt(o.MemoryBytes, 10),
		"--mark_cache_size=" + strconv.FormatInt(o.MemoryBytes/16, 10), // 5 GiB unless told
		"--uncompressed_cache_size=0",
		// merges of large parts take 200 MiB each: three of them would leave inserts none
		"--merges_mutations_memory_usage_soft_limit=" + strconv.FormatInt(o.MemoryBytes/4, 10),
		"--index_mark_cache_size=" + strconv.FormatInt(o.MemoryBytes/64, 10),
		"--mmap_cache_size=0",
		"--config-file=" + o.config(),
	}
}

func openHouse(lib *library, o ChildOptions, log *slog.Logger) (*house, error) {
	if err := os.WriteFile(o.config(), []byte(serverConfig), 0o600); err != nil {
		return nil, err
	}
	args := o.arguments()
	open := func(base []setting) (*session, error) {
		conn, err := lib.connect(args)
		if err != nil {
			return nil, err
		}
		s := &session{conn: conn, base: base}
		if err := s.set(nil); err != nil {
			conn.close()
			return nil, err
		}
		return s, nil
	}
	first, err := open(nil)
	if err != nil {
		return nil, err
	}
	h := &house{admin: &admin{}}
	h.admin.mu.session = first
	writing := []setting{{"max_threads", strconv.Itoa(o.Threads)},
		{"max_memory_usage", strconv.FormatInt(o.MemoryBytes/4*3, 10)}}
	rw, err := newPool(o.Sessions, poolWait, false, func() (*session, error) { return open(writing) })
	if err != nil {
		return nil, err
	}
	limits := o.ReadOnly.settings(o.Threads)
	ro, err := newPool(o.ReadOnly.Queries, poolWait, true, func() (*session, error) {
		s, err := open(limits)
		if s != nil {
			s.spent = true // readonly cannot be taken back, and what the query changed neither
		}
		return s, err
	})
	if err != nil {
		return nil, err
	}
	h.pools = []*pool{rw, ro}
	version, err := h.admin.ask("SELECT version()")
	if err != nil {
		return nil, err
	}
	timezone, err := h.admin.ask("SELECT timezone()")
	if err != nil {
		return nil, err
	}
	outside, err := h.admin.outsiders()
	if err != nil {
		return nil, err
	}
	running, readers := &atomic.Uint64{}, newReadGate(ReaderTimeout)
	for i, p := range h.pools {
		h.fronts[i] = &front{name: "contrail engine", version: version, timezone: timezone, pool: p, admin: h.admin,
			readonly: i == 1, limits: o.ReadOnly, outside: outside, running: running, readers: readers,
			log: log}
	}
	return h, nil
}

// poolWait is how long a request waits for a session before it is refused.
const poolWait = 30 * time.Second

// settings are what a read-only session starts with; readonly itself comes after a request's own.
func (l ReadOnlyLimits) settings(threads int) []setting {
	return []setting{
		{"max_threads", strconv.Itoa(threads)},
		{"max_memory_usage", strconv.FormatInt(l.MemoryBytes, 10)},
		{"max_execution_time", strconv.FormatFloat(l.ExecutionMax.Seconds(), 'f', -1, 64)},
		{"max_result_rows", strconv.FormatInt(l.ResultRows, 10)},
	}
}

// listen opens the sockets and serves them.
func (h *house) listen(o ChildOptions) error {
	for i, name := range []string{socketName, readOnlySocketName} {
		path := filepath.Join(o.Sockets, name)
		if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		l, err := net.Listen("unix", path)
		if err != nil {
			return err
		}
		if err := os.Chmod(path, 0o600); err != nil {
			return err
		}
		server := &http.Server{Handler: h.fronts[i], ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute,
			MaxHeaderBytes: 4 << 20}
		h.servers = append(h.servers, server)
		go func() { _ = server.Serve(l) }()
	}
	return nil
}

// closeTimeout bounds an orderly end: requests get that long, then the engine itself gets it once more.
const closeTimeout = 5 * time.Second

func (h *house) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	var errs []error
	for _, s := range h.servers {
		errs = append(errs, s.Shutdown(ctx))
	}
	if err := errors.Join(errs...); err != nil {
		return err // statements still run: the process ends under them, what was acknowledged is on disk
	}
	closed := make(chan struct{})
	go func() {
		for _, p := range h.pools {
			p.close()
		}
		h.admin.mu.Lock()
		h.admin.mu.session.conn.close()
		h.admin.mu.Unlock()
		close(closed)
	}()
	select {
	case <-closed:
		return nil
	case <-time.After(closeTimeout):
		return errors.New("the engine did not stop in time")
	}
}
