package remoting

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// backConn is a connection for send-back requests (CONSUMER_SEND_MSG_BACK) on which the test chooses the client
// language and version in each header.
type backConn struct {
	t    *testing.T
	conn net.Conn
}

func dialBack(t *testing.T, s *Server) backConn {
	t.Helper()
	conn, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(40 * time.Second))
	return backConn{t, conn}
}

// write sends a request to dead-letter the message at position.
func (c backConn) write(language string, version, opaque int32, group, position string) {
	c.t.Helper()
	header := fmt.Sprintf(`{"code":%d,"language":%q,"version":%d,"opaque":%d,"flag":0,`+
		`"extFields":{"group":%q,"offset":%q,"delayLevel":"-1"}}`,
		wire.SendMessageBack, language, version, opaque, group, position)
	frame := binary.BigEndian.AppendUint32(nil, uint32(4+len(header)))
	frame = binary.BigEndian.AppendUint32(frame, uint32(len(header)))
	if _, err := c.conn.Write(append(frame, header...)); err != nil {
		c.t.Fatal(err)
	}
}

// expect checks the next response.
func (c backConn) expect(opaque, code int32) {
	c.t.Helper()
	f, err := readFrame(c.conn)
	if err != nil {
		c.t.Fatal(err)
	}
	if f.Opaque != opaque || f.Code != code {
		c.t.Fatalf("request %d got code %d (%s), want a response to request %d with code %d",
			f.Opaque, f.Code, f.Remark, opaque, code)
	}
}

// expectWithheld checks that a send-back fails with code for other clients and gets no response for the Go client.
// The requests take the same path, so a response to the Go client would arrive first.
func (c backConn) expectWithheld(group, position string, code int32) {
	c.t.Helper()
	c.write("GO", goClientVersion, 1, group, position)
	c.write("JAVA", goClientVersion, 2, group, position)
	c.expect(2, code)
	c.write("GO", wire.OwnVersion, 3, group, position)
	c.expect(3, code)
}

func (c backConn) expectSuccess(group, position string) {
	c.t.Helper()
	c.write("GO", goClientVersion, 4, group, position)
	c.expect(4, service.CodeSuccess)
}

// deliverOne sends a message, pulls it as group "g" and returns its position.
func deliverOne(c *client) string {
	c.t.Helper()
	c.ok(wire.SendMessageV2, "x", sendFields("orders")...)
	pulled := c.ok(wire.PullMessage, "", pullFields("g", "orders", 0)...)
	return strconv.FormatInt(views(c.t, pulled.Body)[0].Position(), 10)
}

// warningCounter counts the log lines about withheld responses.
type warningCounter struct{ atomic.Int32 }

func (w *warningCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "send-back failed") {
		w.Add(1)
	}
	return len(line), nil
}

func TestSendBackErrorsAreWithheldFromTheGoClient(t *testing.T) {
	var failures atomic.Int32
	var warnings warningCounter
	b := start(t, func(o *Options) {
		o.Log = slog.New(slog.NewTextHandler(&warnings, nil))
		o.OnResponse = func(code, response int32, _ int64, _ bool, n int) {
			if code == wire.SendMessageBack && response != service.CodeSuccess {
				failures.Add(int32(n))
			}
		}
	})
	admin := b.client()
	position := deliverOne(admin)
	c := dialBack(t, b.server)

	c.expectWithheld("unknown", position, service.CodeSubscriptionGroupMissing)
	if failures.Load() != 3 || warnings.Load() != 1 {
		t.Errorf("%d failures counted and %d logged, want 3 and 1", failures.Load(), warnings.Load())
	}
	c.expectWithheld("g", "999999999", service.CodeSystemError)
	c.expectWithheld("g", "not a number", service.CodeSystemError)

	// A failed send-back leaves nothing behind that would make the next attempt look like a duplicate.
	setPerm := func(perm string) {
		admin.ok(wire.UpdateTopic, "", "topic", service.DeadPrefix+"g", "readQueueNums", "1", "writeQueueNums", "1",
			"perm", perm)
	}
	setPerm("4")
	c.expectWithheld("g", position, service.CodeNoPermission)
	setPerm("6")
	c.expectSuccess("g", position)
	dead := admin.ok(wire.PullMessage, "", pullFields("g", service.DeadPrefix+"g", 0)...)
	if n := len(views(t, dead.Body)); n != 1 {
		t.Errorf("%d dead letters, want 1", n)
	}
}

func TestSendBackDenialIsWithheldFromTheGoClient(t *testing.T) {
	dialBack(t, guarded(t, access.Enforce).server).expectWithheld("g", "0", service.CodeNoPermission)
}

func TestSendBackOnAFullDiskIsWithheldFromTheGoClient(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(5 << 20)
	log := slog.New(slog.DiscardHandler)
	svc, err := service.Open(context.Background(), service.Options{
		Cluster: "DefaultCluster", Broker: "broker-a", NodeID: "n",
		StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"), FS: disk, Dir: "log",
		SegmentBytes: 1 << 20, Durable: true, AutoCreateTopic: true, AutoCreateGroup: true, Log: log,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer svc.Close()
	server, err := Start(svc, Options{Cluster: "DefaultCluster", Broker: "broker-a", Listen: "127.0.0.1:0", Log: log})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Shutdown(context.Background()) }()

	producer := (&broker{t: t, server: server}).client()
	c := dialBack(t, server)
	c.expectSuccess("g", deliverOne(producer)) // creates the dead-letter topic
	big := strings.Repeat("x", 100<<10)
	for i := 0; producer.do(wire.SendMessageV2, big, sendFields("orders")...).Code == service.CodeSuccess; i++ {
		if i > 200 {
			t.Fatal("the disk does not fill up")
		}
	}
	position := func(offset int) string {
		pulled := producer.ok(wire.PullMessage, "", pullFields("g", "orders", offset)...)
		return strconv.FormatInt(views(t, pulled.Body)[0].Position(), 10)
	}
	c.expectSuccess("g", position(1)) // send-backs use the reserve until their share is gone
	next := 2
	for producer.do(wire.SendMessageBack, "", "group", "g", "offset", position(next), "delayLevel", "-1").Code == service.CodeSuccess {
		next++
	}
	c.expectWithheld("g", position(next), service.CodeServiceNotAvailable)
}

func TestRelayedSendBackErrorsAreWithheldFromTheGoClient(t *testing.T) {
	follower, listener := startWithFakeLeader(t)
	position := deliverOne(follower.client())
	c := dialBack(t, follower.server)

	before := follower.server.Relay().Relayed.Load()
	c.expectWithheld("unknown", position, service.CodeSubscriptionGroupMissing)
	if n := follower.server.Relay().Relayed.Load() - before; n != 3 {
		t.Errorf("the leader responded to %d relayed send-backs, want all 3", n)
	}
	c.expectSuccess("g", position)

	unreachable := listener.Addr().String()
	listener.Close()
	follower.leaderOverride.Store(&unreachable)
	c.expectWithheld("g", position, service.CodeServiceNotAvailable)
}
