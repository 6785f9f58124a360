package trail

import (
	"context"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// A BusinessID is an ID with its value, which was read from the message in the log. It may be shown, but never stored.
type BusinessID = businessid.Shown

// IDLookups has the queries for business IDs that Search does not cover. They find nothing if the index is off.
type IDLookups interface {
	// CountByField counts the stored copies that have q.Key as a business ID, by topic and field. It ignores q.Field and q.Group.
	CountByField(ctx context.Context, q Query) ([]FieldCount, error)
	// WithIDs is like Ledger.WithKeys for business IDs. It visits a message once for each field that has one of the values, and
	// also sets its Keys and IDs.
	WithIDs(ctx context.Context, q LedgerQuery, values []string, visit func(value, field string, m *Message) error) error
	// IDShapes describes the IDs of the messages that a topic stored in a period.
	IDShapes(ctx context.Context, q LedgerQuery) ([]IDShape, error)
}

// A FieldCount counts the messages of a topic that have a value in one field.
type FieldCount struct {
	Topic, Field string // Topic is Message.SentTo
	Messages     int64  // those that consumers could read in the topic
	Copies       int64  // all others: scheduled and half messages, retries and dead letters
}

// An IDShape is what some messages have in common. Its IDSet has no hashes.
type IDShape struct {
	IDSet
	HasKeys bool
}
