package server

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
)

const (
	maxSchemaRequestBytes = 2 * bodies.MaxDescriptorBytes // the descriptors are in base64
	schemaTrialMessages   = 20
)

// schemaService manages the Protobuf schemas of topics.
type schemaService struct {
	broker   Broker
	registry Registry
	gate     *actionGate
	perms    *permissions
	store    *messageStore
}

func (s *schemaService) get(c echo.Context) error {
	topic, err := pathParam(c, "topic")
	if err != nil {
		return err
	}
	if t := teamOf(c.Request().Context()); t != nil && !t.SeesTopic(topic) {
		return notFound("no such topic", topic)
	}
	schema := s.store.schemas.For(topic)
	if _, ok := s.broker.InspectTopic(topic); !ok && schema == nil {
		return notFound("no such topic", topic)
	}
	return writeJSON(c, s.describeStored(topic, schema))
}

// set sets or deletes a schema. A schema outlives its topic, because the topic's dead letters do.
func (s *schemaService) set(c echo.Context) error {
	var r api.SetTopicSchema
	if err := s.gate.readLargeAction(c, maxSchemaRequestBytes, &r); err != nil {
		return err
	}
	topic, err := pathParam(c, "topic")
	if err != nil {
		return err
	}
	old := s.store.schemas.For(topic)
	if _, ok := s.broker.InspectTopic(topic); !ok && old == nil {
		return notFound("no such topic", topic)
	}
	// A schema names the fields, so another one could move a value out of a masked field.
	if err := requireUnmasked(c.Request().Context(), topic, "changing its schema"); err != nil {
		return err
	}
	var schema *bodies.Schema
	edit := registry.Edit{Kind: bodies.RegistryKind, Name: topic}
	if r.Delete {
		auditRecord(c).Action = "schema.delete"
	} else {
		if schema, err = compileSchema(&r, old); err != nil {
			return &problem{Status: http.StatusBadRequest, Title: "invalid schema", Detail: err.Error(),
				Next: "correct the descriptor set or the message type"}
		}
		edit.Spec, _ = json.Marshal(schema.Spec()) // it cannot fail
	}
	out := describeSchema(topic, schema)
	if !r.DryRun {
		err := saveEdits(c, s.registry, edit)
		auditRecord(c).Changes = audit.Diff(schemaValues(old), schemaValues(schema))
		s.gate.audit(c, "change schema", err, "topic", topic)
		if err != nil {
			return err
		}
		out = s.describeStored(topic, schema)
	}
	if schema != nil && s.perms.mayRead(c.Request(), []byte(topic)) == nil {
		out.Trial = s.try(c, topic, schema)
	}
	return writeJSON(c, out)
}

// compileSchema returns the schema that r describes. old, which may be nil, provides the descriptors if r has none.
func compileSchema(r *api.SetTopicSchema, old *bodies.Schema) (_ *bodies.Schema, err error) {
	spec := bodies.Spec{Type: r.Type, TagTypes: r.TagTypes}
	if r.DescriptorSet == nil && old != nil {
		spec.Descriptors = old.Spec().Descriptors
	} else if spec.Descriptors, err = bodies.Pack(r.DescriptorSet); err != nil {
		return nil, err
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

func (s *schemaService) describeStored(topic string, schema *bodies.Schema) api.TopicSchema {
	out := describeSchema(topic, schema)
	o, _ := s.registry.Current().Get(bodies.RegistryKind, topic)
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

// try decodes the newest messages of a topic. Queues that cannot be read are left out.
func (s *schemaService) try(c echo.Context, topic string, schema *bodies.Schema) *api.SchemaTrial {
	t, _ := s.broker.InspectTopic(topic)
	filled := only(t.Queues, func(q *inspect.Queue) bool { return q.Max > q.Min })
	transform := s.store.transform(c.Request().Context(), topic)
	var out api.SchemaTrial
	var d bodies.Decoder
	for i, q := range filled {
		n := max(1, (schemaTrialMessages-out.Messages)/(len(filled)-i))
		views, _ := s.broker.Read(q.Broker, topic, q.ID, max(q.Min, q.Max-int64(n)), n)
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
		out.Error = cmp.Or(out.Error, clip(err.Error()))
	}
}
