package messages

import (
	"context"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// contents collects the properties and bodies of the messages on the two sides of a comparison. The trail has neither.
type contents struct {
	schemas    *bodies.Schemas
	transform  bodies.Transform
	decoder    bodies.Decoder
	properties [2]map[int]map[string]string
	bodies     [2]map[int]compare.Body
}

func newContents(s *fromlog.MessageStore, ctx context.Context) *contents {
	return &contents{schemas: s.Schemas, transform: masked.Transform(ctx, s.Schemas, ""),
		properties: [2]map[int]map[string]string{{}, {}}, bodies: [2]map[int]compare.Body{{}, {}}}
}

// add records v as message i of a side. It reports false if the message is hidden from the user.
func (c *contents) add(side, i int, v message.View) bool {
	if v = c.transform.Apply(v); v == nil {
		return false
	}
	c.properties[side][i] = message.PropertyMap(v.Properties())
	switch b := c.decoder.Decode(v, c.schemas.Of(v)); {
	case v.BodySize() == 0 || b.Truncated: // the body was removed or is too large, so its format is unknown
	case b.Type != "":
		c.bodies[side][i] = compare.BodyOf("Protobuf", b.Text)
	case b.Kind == bodies.KindJSON:
		c.bodies[side][i] = compare.BodyOf("JSON", b.Text)
	case b.Err != nil:
		c.bodies[side][i] = compare.BodyOf(bodies.KindBinary, nil)
	default:
		c.bodies[side][i] = compare.BodyOf(b.Kind, nil)
	}
	return true
}

// addTo adds the collected attributes to the facts of the two sides.
func (c *contents) addTo(chosen, others []compare.Fact) {
	compare.AddProperties([][]compare.Fact{chosen, others}, c.properties[:])
	compare.AddBodies([2][]compare.Fact{chosen, others}, c.bodies)
}
