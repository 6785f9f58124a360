// Package admintest provides an in-memory broker for testing code that sends requests to brokers.
package admintest

import (
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// oneBroker is a cluster with one broker group.
type oneBroker struct{ server *remoting.Server }

func (o *oneBroker) ClusterChange([]byte) ([]byte, *service.Error) { return nil, nil }
func (o *oneBroker) Flow() inspect.NodeFlow                        { return inspect.NodeFlow{} }
func (o *oneBroker) BackupEnded(inspect.Backups) error             { return nil }
func (o *oneBroker) Cluster() inspect.Cluster {
	members := []inspect.BrokerMember{{ID: 1, Addr: o.server.Addr().String()}}
	return inspect.Cluster{Groups: []inspect.BrokerGroup{{Name: "broker-a", Leader: 1, Members: members}}}
}

// StartBroker starts a broker that stops when the test ends. Its topic "orders" has three messages in one queue, of
// which the consumer group "billing" has consumed two.
func StartBroker(t *testing.T, with ...func(*service.Options)) (addr string, svc *service.Service) {
	t.Helper()
	options := service.Options{
		Cluster: "DefaultCluster", Broker: "broker-a", StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"),
		FS: vfs.NewMem(), Dir: "log",
		SegmentBytes: 1 << 20, AutoCreateTopic: true, AutoCreateGroup: true, Log: slog.New(slog.DiscardHandler),
	}
	for _, change := range with {
		change(&options)
	}
	svc, err := service.Open(context.Background(), options)
	if err != nil {
		t.Fatal(err)
	}
	o := &oneBroker{}
	o.server, err = remoting.Start(svc,
		remoting.Options{Cluster: "DefaultCluster", Broker: "broker-a", Listen: "127.0.0.1:0",
			Log: slog.New(slog.DiscardHandler), Node: o})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = o.server.Shutdown(ctx)
		_ = svc.Close()
	})
	p, done := svc.Batch(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting")), make(chan struct{})
	for range 3 {
		p.Add(&service.SendHeader{ProducerGroup: []byte("pg"), Topic: []byte("orders"),
			DefaultTopic: []byte(service.DefaultTopic), DefaultTopicQueueNums: 1}, []byte("x"), service.Token{})
	}
	p.Submit(func(p *service.Batch) { p.Release(); close(done) })
	<-done
	if _, err := svc.Admin.EnsureGroup(t.Context(), "billing"); err != nil {
		t.Fatal(err)
	}
	svc.Offsets.Commit(entry.Offset{Group: "billing", Topic: "orders", Offset: 2}, nil)
	return o.server.Addr().String(), svc
}

// SendWith stores a message with the given properties, as alternating names and values, and returns the result. The
// message ID is "ID-" followed by the last value.
func SendWith(t *testing.T, svc *service.Service, topic string, props ...string) service.Result {
	t.Helper()
	properties := message.AppendProperty(nil, message.PropUniqKey, "ID-"+props[len(props)-1])
	for i := 0; i+1 < len(props); i += 2 {
		properties = message.AppendProperty(properties, props[i], props[i+1])
	}
	p, done := svc.Batch(service.NewClient(netip.MustParseAddrPort("10.0.0.9:1"), "remoting")),
		make(chan service.Result, 1)
	p.Add(&service.SendHeader{ProducerGroup: []byte("pg"), Topic: []byte(topic),
		DefaultTopic: []byte(service.DefaultTopic), DefaultTopicQueueNums: 1, Properties: properties}, []byte("x"),
		service.Token{})
	p.Submit(func(p *service.Batch) {
		r := p.Results[0]
		p.Release()
		done <- r
	})
	r := <-done
	if r.Code != 0 {
		t.Fatalf("send failed with code %d: %s", r.Code, r.Remark)
	}
	return r
}
