package namesrv

import (
	"encoding/json"
	"time"

	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// route handles GET_ROUTEINFO_BY_TOPIC. The response body is a Route, always in standard JSON because every
// client accepts that. The request fails with TOPIC_NOT_EXIST if no broker serves the topic.
func (s *Server) route(c *rpc.Call, f *wire.Frame) {
	topic, k := f.String("topic"), sessionOf(c.Conn)
	if s.opts.BeforeRoute != nil && willUseRoute(f) { // a command that only shows a topic must not create it
		s.opts.BeforeRoute(topic)
	}
	b, err := s.routeBody(k, f, topic)
	if err != nil {
		c.Fail(codeError, "%v", err)
		return
	}
	if b == nil {
		c.Fail(codeTopicMissing,
			"No topic route info in name server for the topic: %s%s See https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details.",
			topic, s.recordMissing(c, f, topic))
		return
	}
	if !f.FromContrail() {
		s.opts.Reach.Routed(time.Now(), reach.Source{Host: c.Conn.Addr.Addr(), Protocol: "remoting"}, k.External, func() (all []string) {
			r, _ := s.routeFor(k, f, topic)
			for _, d := range r.Brokers {
				if addr := d.Addrs["0"]; addr != "" {
					all = append(all, addr)
				}
			}
			return all
		})
	}
	c.OK(b)
}

// willUseRoute reports whether the sender of a route query is about to produce or consume.
// Other nodes and most contrail commands only inspect the route.
func willUseRoute(f *wire.Frame) bool { return !f.FromContrail() || f.Get(wire.FieldToUse) != nil }

// recordMissing reports a failed lookup to Options.TopicMissing, and returns its hint.
func (s *Server) recordMissing(c *rpc.Call, f *wire.Frame, topic string) string {
	if s.opts.TopicMissing == nil || f.FromContrail() {
		return ""
	}
	// Lookups are not authenticated, so a hint is given only where anyone may list the topics.
	mayList := !s.opts.Guard.Enforces() && !sessionOf(c.Conn).External
	by := missing.Client{Host: c.Conn.Addr.Addr(), Protocol: "remoting", Language: f.LanguageName()}
	return s.opts.TopicMissing(topic, by, func(string) bool { return mayList })
}

// routeBody is like Table.RouteBody, but has the addresses that the sender of f must dial.
func (s *Server) routeBody(k *Session, f *wire.Frame, topic string) ([]byte, error) {
	if k.Address == nil {
		return s.table.RouteBody(topic)
	}
	if r, ok := s.routeFor(k, f, topic); ok {
		return json.Marshal(r)
	}
	return nil, nil
}

func (s *Server) routeFor(k *Session, f *wire.Frame, topic string) (Route, bool) {
	r, ok := s.table.Route(topic)
	for i, d := range r.Brokers {
		r.Brokers[i] = k.translate(f, d)
	}
	return r, ok
}
