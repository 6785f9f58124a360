package enginetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	osexec "os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ebitengine/purego"

	"github.com/contrailmq/contrail/tracing/engine"
)

// ServersEnv is the environment variable that makes tests run against the first of Servers instead of the embedded engine.
// Together with ShardedEnv, they run against both.
const ServersEnv = "CONTRAIL_TEST_SERVERS"

// From version 26.7, chDB's library can open ClickHouse's own HTTP and native listeners. This release is for amd64.
const (
	serverVersion = "26.7.3-stable.1"
	serverSHA512  = "XP97mMqnc5tZpKQywR8N7cLTsHNiTmHr30pC5mzo3jWmukjKn2IBa60c2B/gWUNcuFjOMjWoorQICCqBVj5wpw=="
)

// serverDirEnv makes a test binary run a server in the directory that it names, with the library in serverLibraryEnv.
const serverDirEnv, serverLibraryEnv = "CONTRAIL_TEST_SERVER_DIR", "CONTRAIL_TEST_SERVER_LIBRARY"

// pair is two servers.
type pair struct {
	addrs  [2]string
	relays [2]relay // one in front of each server's native port
	stops  []func()
	kills  []func()
}

var servers struct {
	pair
	once sync.Once
	err  error
}

// Servers returns the HTTP addresses of two ClickHouse servers with default settings, and starts them on first use. They
// are the shards of the cluster Sharded. They have no Keeper: ON CLUSTER fails, and replicated tables stay read-only.
func Servers(t testing.TB) [2]string {
	t.Helper()
	if err := startServers(); err != nil {
		t.Fatal(err)
	}
	return servers.addrs
}

func startServers() error {
	servers.once.Do(func() { servers.err = servers.start(defaultMacros, "") })
	return servers.err
}

// A User is an account on a server. The servers cannot create one with SQL.
type User struct {
	Name, Password string
	Grants         []string // GRANT statements without TO
}

// NewServers is like Servers, but starts servers that have more users, and stops them when the test ends.
func NewServers(t testing.TB, users ...User) [2]string {
	t.Helper()
	return NewServersWith(t, defaultMacros, users...)
}

// NewServersWith is like NewServers, but each server has the given XML in its configuration, in place of its macros.
func NewServersWith(t testing.TB, settings [2]string, users ...User) [2]string {
	t.Helper()
	var config string
	for _, u := range users {
		config += fmt.Sprintf("<%[1]s><password>%[2]s</password><grants><query>%[3]s</query></grants></%[1]s>", u.Name,
			html.EscapeString(u.Password), strings.Join(u.Grants, "</query><query>"))
	}
	p := &pair{}
	t.Cleanup(p.stop)
	if err := p.start(settings, config); err != nil {
		t.Fatal(err)
	}
	return p.addrs
}

// NewMortalServers is like NewServers, and also returns a function that kills the server with an index.
func NewMortalServers(t testing.TB) (addrs [2]string, kill func(server int)) {
	t.Helper()
	p := &pair{}
	t.Cleanup(p.stop)
	if err := p.start(defaultMacros, ""); err != nil {
		t.Fatal(err)
	}
	return p.addrs, func(server int) {
		p.relays[server].stop()
		p.kills[server]()
	}
}

const (
	usersConfig = `<clickhouse><profiles><default/></profiles><quotas><default/></quotas><users><default><password/>
<networks><ip>127.0.0.1</ip></networks></default>%s</users></clickhouse>`
	serverConfig = `<clickhouse><listen_host>127.0.0.1</listen_host><http_port>%[2]d</http_port><tcp_port>%[3]d</tcp_port>
<path>%[1]s/data/</path><users_config>%[1]s/users.xml</users_config>
%[4]s
<remote_servers><sharded>%[5]s%[6]s</sharded><degraded>%[5]s%[7]s</degraded></remote_servers></clickhouse>`
	shardConfig = `<shard><replica><host>%s</host><port>%d</port></replica></shard>`
)

var defaultMacros = [2]string{"<macros><shard>1</shard><replica>r1</replica></macros>",
	"<macros><shard>2</shard><replica>r2</replica></macros>"}

func (p *pair) start(settings [2]string, users string) error {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	library, err := engine.FetchRelease(ctx, serverVersion, serverSHA512)
	if err != nil {
		return err
	}
	for i := range p.relays { // first, so that they do not take the servers' ports
		if p.relays[i], err = newRelay(); err != nil {
			return err
		}
		p.stops = append(p.stops, p.relays[i].stop)
	}
	ports, err := freePorts(4) // both HTTP ports, then both native ones
	for i := 0; err == nil && i < len(p.addrs); i++ {
		p.addrs[i] = fmt.Sprint("127.0.0.1:", ports[i])
		go p.relays[i].serve(fmt.Sprint("127.0.0.1:", ports[2+i]))
		shards := [2]int{p.relays[0].port(), p.relays[1].port()}
		shards[i] = ports[2+i] // a server recognizes its own shard by the port
		err = p.startServer(library, fmt.Sprintf(usersConfig, users), func(dir string) string {
			return fmt.Sprintf(serverConfig, dir, ports[i], ports[2+i], settings[i], fmt.Sprintf(shardConfig, "127.0.0.1", shards[0]),
				fmt.Sprintf(shardConfig, "127.0.0.1", shards[1]), fmt.Sprintf(shardConfig, "no..server", ports[3]))
		})
	}
	for _, addr := range p.addrs {
		if err == nil {
			err = awaitServer(addr)
		}
	}
	return err
}

func freePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

func (p *pair) startServer(library, users string, config func(dir string) string) error {
	dir, err := os.MkdirTemp("", "clickhouse")
	if err != nil {
		return err
	}
	self, err := os.Executable()
	cmd := osexec.Command(self)
	cmd.Env, cmd.Stderr = append(os.Environ(), serverDirEnv+"="+dir, serverLibraryEnv+"="+library), os.Stderr
	lifeline, failed := cmd.StdinPipe()
	err = errors.Join(err, failed, os.WriteFile(filepath.Join(dir, "users.xml"), []byte(users), 0o600),
		os.WriteFile(filepath.Join(dir, "config.xml"), []byte(config(dir)), 0o600))
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		var killed atomic.Bool
		p.kills = append(p.kills, func() {
			killed.Store(true)
			_ = cmd.Process.Kill()
		})
		p.stops = append(p.stops, func() {
			_ = lifeline.Close()
			if err := cmd.Wait(); err != nil && !killed.Load() {
				fmt.Fprintln(os.Stderr, "a ClickHouse server ended before its tests:", err)
			}
			_ = os.RemoveAll(dir)
		})
	}
	return err
}

func awaitServer(addr string) error {
	for end := time.Now().Add(Timeout); ; time.Sleep(50 * time.Millisecond) {
		resp, err := http.Get("http://" + addr + "/ping")
		if err == nil {
			return resp.Body.Close()
		}
		if time.Now().After(end) {
			return fmt.Errorf("the ClickHouse server did not start: %w", err)
		}
	}
}

// runServer runs a server until standard input is closed, if this process was started as one. Otherwise it returns.
func runServer() {
	dir := os.Getenv(serverDirEnv)
	if dir == "" {
		return
	}
	go func() { _, _ = io.Copy(io.Discard, os.Stdin); os.Exit(0) }()
	handle, err := openLibrary(os.Getenv(serverLibraryEnv))
	if err != nil {
		panic(err)
	}
	var run func(argc int32, argv **byte) uintptr
	var errorOf func(result uintptr) string
	purego.RegisterLibFunc(&run, handle, "chdb_query_cmdline")
	purego.RegisterLibFunc(&errorOf, handle, "chdb_result_error")
	var pins runtime.Pinner
	var argv []*byte
	// The listeners stay open for as long as the statement runs. Without a log, the server would crash silently.
	for _, arg := range []string{"clickhouse", "--config-file=" + filepath.Join(dir, "config.xml"),
		"--logger.console=1", "--log-level=fatal",
		"--path=" + filepath.Join(dir, "data"), "--query=SYSTEM START LISTEN QUERIES ALL;" +
			" SELECT sleepEachRow(1) FROM system.numbers SETTINGS max_block_size = 1 FORMAT Null"} {
		argv = append(argv, &append([]byte(arg), 0)[0])
		pins.Pin(argv[len(argv)-1])
	}
	fmt.Fprintln(os.Stderr, "the ClickHouse server stopped:", errorOf(run(int32(len(argv)), &argv[0])))
	pins.Unpin()
	os.Exit(1)
}

// useServers points AddressEnv at the servers if ServersEnv is set.
func useServers() error {
	if os.Getenv(ServersEnv) == "" {
		return nil
	}
	if err := startServers(); err != nil {
		return err
	}
	if os.Getenv(ShardedEnv) == "" {
		return os.Setenv(AddressEnv, servers.addrs[0])
	}
	both := httptest.NewServer(mirror(servers.addrs))
	servers.stops = append(servers.stops, both.Close)
	return os.Setenv(AddressEnv, both.Listener.Addr().String())
}

func (p *pair) stop() {
	for _, stop := range p.stops {
		stop()
	}
}

var readingStatement = regexp.MustCompile(`^\s*(SELECT|WITH|EXPLAIN|DESCRIBE)\b`)

// mirror returns a handler that sends queries to the first server, and all other statements to both. Each server then
// has all rows, of which a Member shows it half.
func mirror(addrs [2]string) http.Handler {
	var proxies [2]http.Handler
	for i, addr := range addrs {
		proxies[i] = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		send := func(to http.Handler, w http.ResponseWriter) {
			copied := r.Clone(r.Context())
			copied.Body, copied.ContentLength, copied.TransferEncoding = io.NopCloser(bytes.NewReader(body)), int64(len(body)), nil
			to.ServeHTTP(w, copied)
		}
		if r.Method == http.MethodPost && !readingStatement.Match(body) {
			send(proxies[1], httptest.NewRecorder()) // if it fails, so does the first
		}
		send(proxies[0], w)
	})
}
