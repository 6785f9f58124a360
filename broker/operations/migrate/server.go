package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
)

const (
	requestTimeout = 10 * time.Second
	busyTries      = 5  // a failure makes a scan start over
	workers        = 16 // concurrent requests of a scan or a check
)

// A server is a broker or name server of either cluster. Its requests may run concurrently.
type server struct {
	ctx    context.Context
	name   string
	client rpc.Client               // template for connections; without an address if the broker has no master
	topics map[string]catalog.Topic // filled by loadTopics

	hasSecrets bool // it is an Apache broker with access control, whose users and settings must be read over TLS

	version atomic.Int32 // of the latest response

	mu   sync.Mutex
	idle []*rpc.Client
}

type response struct {
	body   []byte
	offset int64 // the field offset, or nextBeginOffset of a pull
}

// do sends a request, whose fields are pairs of a name and a value. The response is also valid after a rejection.
func (s *server) do(code int32, body []byte, pairs ...any) (r response, err error) {
	for range busyTries {
		if r, err = s.try(code, body, pairs); !rejected(err, service.CodeSystemBusy) || !sleep(s.ctx, tick) {
			break
		}
	}
	return r, err
}

func (s *server) try(code int32, body []byte, pairs []any) (r response, err error) {
	if err := s.ctx.Err(); err != nil {
		return r, err
	}
	if s.client.Addr == "" {
		return r, blocker("no-master", "broker", s.name)
	}
	var fields []rpc.Field
	for pair := range slices.Chunk(pairs, 2) {
		fields = append(fields, rpc.Field{Name: pair[0].(string), Value: fmt.Sprint(pair[1])})
	}
	c, err := s.connection(code)
	if err != nil {
		return r, blocker("unreachable", "server", s.name, "error", err.Error())
	}
	f, err := c.Do(code, fields, body)
	if err != nil {
		s.close() // the other connections are probably broken too
		return r, blocker("unreachable", "server", s.name, "error", err.Error())
	}
	s.version.Store(int32(f.Version))
	r.body = slices.Clone(f.Body)
	r.offset, _ = strconv.ParseInt(f.String("offset")+f.String("nextBeginOffset"), 10, 64)
	if f.Code != 0 {
		err = &admin.BrokerError{Code: int(f.Code),
			Text: fmt.Sprintf("%s rejected request %d: %.300s", s.name, code, strings.TrimSpace(string(f.Remark)))}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, c)
	return r, err
}

// connection returns a connection for a request, which is idle or new.
func (s *server) connection(code int32) (*rpc.Client, error) {
	needsTLS := s.hasSecrets && (code == wire.BrokerConfig || code == wire.ListUsers || code == plainACLConfig)
	s.mu.Lock()
	if i := slices.IndexFunc(s.idle, func(c *rpc.Client) bool { return !needsTLS || c.TLS != nil }); i >= 0 {
		defer s.mu.Unlock()
		c := s.idle[i]
		s.idle = slices.Delete(s.idle, i, i+1)
		return c, nil
	}
	s.mu.Unlock()
	if !needsTLS {
		return new(s.client), nil
	}
	c, err := rocketmq.ForSecrets(s.client)
	return &c, err
}

func (s *server) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.idle {
		c.Close()
	}
	s.idle = nil
}

// rejected reports whether err is a response with one of the codes.
func rejected(err error, codes ...int) bool {
	r, ok := errors.AsType[*admin.BrokerError](err)
	return ok && slices.Contains(codes, r.Code)
}

// get sends a request and decodes the body of its response.
func (s *server) get(into any, code int32, pairs ...any) error {
	r, err := s.do(code, nil, pairs...)
	if err != nil {
		return err
	}
	if err := wire.Unmarshal(r.body, into); err != nil {
		return fmt.Errorf("cannot parse the response of %s to request %d: %w", s.name, code, err)
	}
	return nil
}

// request is the server's admin.Request.
func (s *server) request(code int32, fields ...rpc.Field) ([]byte, error) {
	var pairs []any
	for _, f := range fields {
		pairs = append(pairs, f.Name, f.Value)
	}
	r, err := s.do(code, nil, pairs...)
	return r.body, err
}

func (s *server) loadTopics() error {
	var all struct {
		Table map[string]catalog.Topic `json:"topicConfigTable"`
	}
	err := admin.Request(s.request).Pages(wire.AllTopicConfig, func(b []byte) error { return wire.Unmarshal(b, &all) })
	s.topics = all.Table
	return err
}

// config returns the settings of a master. With enableSlaveActingMaster, the routes show a slave in the place of a master
// that is down, and that slave may lack messages.
func (s *server) config() (map[string]string, error) {
	b, err := s.request(wire.BrokerConfig)
	config := rocketmq.ParseProperties(b)
	if config["brokerRole"] == "SLAVE" {
		err = blocker("no-master", "broker", s.name)
	}
	return config, err
}

// before reports whether the server is older than a release. It must have answered a request.
func (s *server) before(release string) bool { return s.version.Load() < wire.VersionOrdinal(release) }

func (s *server) send(d *message.Draft, maxRetries int32) error {
	_, err := s.do(wire.SendMessage, d.Body, "producerGroup", entry.MigrationProducer, "topic", string(d.Topic),
		"defaultTopic", service.DefaultTopic, "defaultTopicQueueNums", 1, "queueId", d.QueueID, "sysFlag", d.SysFlag,
		"bornTimestamp", d.BornTime, "flag", d.Flag, "properties", string(d.Properties), "reconsumeTimes", d.ReconsumeTimes,
		"maxReconsumeTimes", maxRetries)
	return err
}

// setPerm changes a topic's permission. A broker keeps the attributes that a request does not mention.
func (s *server) setPerm(t catalog.Topic, perm int32) error {
	_, err := s.do(wire.UpdateTopic, nil, "topic", t.Name, "defaultTopic", service.DefaultTopic, "readQueueNums", t.ReadQueues,
		"writeQueueNums", t.WriteQueues, "perm", perm, "topicFilterType", t.FilterType, "topicSysFlag", t.SysFlag, "order", t.Order)
	if err == nil {
		t.Perm = perm
		s.topics[t.Name] = t
	}
	return err
}
