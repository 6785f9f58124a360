package messages

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/teams"
)

const (
	MaxSchemaRequestBytes = 2 * bodies.MaxDescriptorBytes // the descriptors are in base64
	schemaTrialMessages   = 20
)

func TopicSchema(c *call.Call, in *call.TopicPath) (*api.TopicSchema, error) {
	topic := in.Topic
	if t := c.Team; t != nil && !t.SeesTopic(topic) {
		return nil, problem.NotFound("no such topic", topic)
	}
	schema := c.Schemas.For(topic)
	if _, ok := c.Broker.InspectTopic(topic); !ok && schema == nil {
		return nil, problem.NotFound("no such topic", topic)
	}
	return new(describeStored(c, topic, schema)), nil
}

// SetTopicSchema sets or deletes a schema. A schema outlives its topic, because the topic's dead letters do.
func SetTopicSchema(c *call.Call, in *call.TopicPath, r *api.SetTopicSchema) (*api.TopicSchema, error) {
	topic := in.Topic
	old := c.Schemas.For(topic)
	if _, ok := c.Broker.InspectTopic(topic); !ok && old == nil {
		return nil, problem.NotFound("no such topic", topic)
	}
	// A schema names the fields, so another one could move a value out of a masked field.
	if err := masked.RequireUnmasked(c.Ctx, topic, "changing its schema"); err != nil {
		return nil, err
	}
	var schema *bodies.Schema
	var err error
	edit := registry.Edit{Kind: bodies.RegistryKind, Name: topic}
	if r.Delete {
		audited.AuditRecord(c.Request).Action = "schema.delete"
	} else {
		if schema, err = compileSchema(r, old); err != nil {
			return nil, &problem.Problem{Status: http.StatusBadRequest, Title: "invalid schema", Detail: err.Error(),
				Next: "correct the descriptor set or the message type"}
		}
		edit.Spec, _ = json.Marshal(schema.Spec()) // it cannot fail
	}
	out := describeSchema(topic, schema)
	if !r.DryRun {
		err := c.SaveEdits(edit)
		audited.AuditRecord(c.Request).Changes = audit.Diff(schemaValues(old), schemaValues(schema))
		c.LogAction("change schema", err, "topic", topic)
		if err != nil {
			return nil, err
		}
		if c.Controls != nil { // so that the next message is indexed with the new schema
			c.Controls.Sync()
		}
		out = describeStored(c, topic, schema)
	}
	if schema != nil && c.MayRead([]byte(topic)) == nil {
		out.Trial = trySchema(c, topic, schema)
	}
	return &out, nil
}

// compileSchema returns the schema that r describes. old, which may be nil, provides the descriptors if r has none.
func compileSchema(r *api.SetTopicSchema, old *bodies.Schema) (_ *bodies.Schema, err error) {
	spec := bodies.Spec{Type: r.Type, TagTypes: r.TagTypes}
	if r.DescriptorSet == nil && old != nil {
		spec.Descriptors = old.Spec().Descriptors
	} else if spec.Descriptors, err = bodies.Pack(r.DescriptorSet); err != nil {
		return nil, err
	} else if old != nil && bodies.SameDescriptors(spec.Descriptors, old.Spec().Descriptors) {
		spec.Descriptors = old.Spec().Descriptors // so that the same file is not recorded as a change
	}
	return bodies.Compile(spec)
}

func describeSchema(topic string, schema *bodies.Schema) api.TopicSchema {
	if schema == nil {
		return api.TopicSchema{Topic: topic}
	}
	spec := schema.Spec()
	return api.TopicSchema{Topic: topic, Defined: true, Type: spec.Type, TagTypes: spec.TagTypes, Types: schema.Types()}
}

func describeStored(c *call.Call, topic string, schema *bodies.Schema) api.TopicSchema {
	out := describeSchema(topic, schema)
	o, _ := c.Registry.Current().Get(bodies.RegistryKind, topic)
	out.ChangedBy, out.ChangedAt = o.ChangedBy, o.ChangedAt
	return out
}

// schemaValues returns the audited values of a schema, which may be nil.
func schemaValues(schema *bodies.Schema) audit.Values {
	if schema == nil {
		return nil
	}
	spec := schema.Spec()
	sum := sha256.Sum256(spec.Descriptors)
	return audit.ValuesOf(map[string]any{"type": spec.Type, "tagTypes": spec.TagTypes,
		"descriptors": fmt.Sprintf("sha256:%x", sum[:8])})
}

// trySchema decodes the newest messages of a topic. Queues that cannot be read are left out.
func trySchema(c *call.Call, topic string, schema *bodies.Schema) *api.SchemaTrial {
	t, _ := c.Broker.InspectTopic(topic)
	filled := teams.Only(t.Queues, func(q *inspect.Queue) bool { return q.Max > q.Min })
	transform := masked.Transform(c.Ctx, c.Schemas, topic)
	var out api.SchemaTrial
	var d bodies.Decoder
	for i, q := range filled {
		n := max(1, (schemaTrialMessages-out.Messages)/(len(filled)-i))
		views, _ := c.Broker.Read(q.Broker, topic, q.ID, max(q.Min, q.Max-int64(n)), n)
		for _, v := range views {
			if v = transform.Apply(v); v != nil {
				addToTrial(&out, &d, v, schema)
			}
		}
		if out.Messages >= schemaTrialMessages {
			break
		}
	}
	return &out
}

func addToTrial(out *api.SchemaTrial, d *bodies.Decoder, v message.View, schema *bodies.Schema) {
	out.Messages++
	b := d.Decode(v, schema)
	if b.Type != "" {
		out.Decoded++
	}
	if b.UnknownFields {
		out.UnknownFields++
	}
	if err := cmp.Or(b.Err, b.SchemaErr); err != nil {
		out.Error = cmp.Or(out.Error, problem.Clip(err.Error()))
	}
}
