package backend

import (
	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Broker adds the certificates to the console's view of the node. They belong to the process, not to a broker group.
type Broker struct {
	*view.Fresh
	Certificates func() []inspect.Certificate
}

// InspectNode implements server.Broker.
func (b Broker) InspectNode() inspect.Node {
	in := b.Fresh.InspectNode()
	in.Certificates = b.Certificates()
	return in
}
