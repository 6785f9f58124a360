package backend

import (
	"net/http"
	"slices"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/tracing/receiver"
	"github.com/contrailmq/contrail/ui/server"
)

// OTLPSenders returns the function that authenticates the requests to the OTLP port, in the same ways as those to the API. people is
// nil if no sign-in is required, and is otherwise users.
func OTLPSenders(people server.People, users *Users, b *view.Broker, objects *meta.Registry,
	needsTLS bool) func(*http.Request) (receiver.Sender, error) {
	identify := server.Identifier(people, objects, b.Groups.Log)
	return func(r *http.Request) (receiver.Sender, error) {
		if r.TLS == nil && needsTLS {
			return receiver.Sender{}, &receiver.Rejection{Status: http.StatusForbidden, Text: "this node requires TLS (grpc.tls)"}
		}
		if people == nil {
			return receiver.Sender{}, nil
		}
		user, from, status, err := identify(r)
		if err != nil {
			return receiver.Sender{}, &receiver.Rejection{Status: status, Text: err.Error()}
		}
		return receiver.Sender{Name: user, MayConsume: func(topic, group string) ([]string, bool) {
			if ok := users.MayConsume(user, topic, group, from); !ok || group != "" {
				return nil, ok
			}
			t, _ := b.InspectTopic(topic)
			own := slices.DeleteFunc(slices.Clone(t.Groups), func(g string) bool { return !users.MayConsume(user, topic, g, from) })
			if len(own) == len(t.Groups) {
				return nil, true
			}
			return own, len(own) > 0
		}}, nil
	}
}
