package trail

import (
	"maps"
	"slices"
	"strings"
)

// A row's strings may point into a buffer that is reused after the Sink call returns. A sink that
// retains a row, or any of its strings, must clone it first.

// Clone returns a deep copy of the row.
func (m *StoredMessage) Clone() *StoredMessage {
	c := *m
	cloneStrings(&c.ID, &c.OffsetID, &c.Topic, &c.Tag, &c.Type, &c.ProducerGroup, &c.ProducerClient, &c.ProducerAddr,
		&c.Language, &c.Version,
		&c.Protocol, &c.Broker, &c.Node, &c.Timing, &c.RealTopic, &c.OriginTopic, &c.PopGroup, &c.ResentFrom,
		&c.ResentBy, &c.ResentChange, &c.OriginID, &c.MessageGroup,
		&c.TraceIn, &c.ParentIn, (*string)(&c.Carrier), &c.RawTrace, &c.StoreKey)
	c.IDs.Fields, c.IDs.Hashes = slices.Clone(m.IDs.Fields), slices.Clone(m.IDs.Hashes)
	cloneStrings((*string)(&c.IDs.State), &c.IDs.Fingerprint, &c.MatchedField)
	for i := range c.IDs.Fields {
		cloneStrings(&c.IDs.Fields[i])
	}
	c.Keys = slices.Clone(m.Keys)
	for i := range c.Keys {
		cloneStrings(&c.Keys[i])
	}
	return &c
}

// Clone returns a deep copy of the row.
func (d *StoredDelivery) Clone() *StoredDelivery {
	c := *d
	cloneStrings(&c.Broker, &c.Topic, &c.Group, &c.Client, &c.Addr, &c.Language, &c.Version, &c.Protocol, &c.Node,
		&c.Subscription)
	c.Skipped = slices.Clone(d.Skipped)
	return &c
}

// Clone returns a deep copy of the row.
func (s *StoredSettlement) Clone() *StoredSettlement {
	c := *s
	cloneStrings(&c.Broker, &c.Topic, &c.Group, &c.Outcome, &c.Client, &c.Node)
	return &c
}

// Clone returns a deep copy of the row.
func (s *StoredStep) Clone() *StoredStep {
	c := *s
	cloneStrings(&c.ID, &c.Name, &c.Topic, &c.Group, &c.Client, &c.Addr, &c.Status, &c.Error, &c.Source, &c.Detail, &c.Broker)
	return &c
}

// Clone returns a deep copy of the row.
func (h *Event) Clone() *Event {
	c := *h
	cloneStrings(&c.Kind, &c.Topic, &c.Group, &c.Client, &c.Addr, &c.Node, &c.Text)
	c.Detail = maps.Clone(h.Detail)
	for k, v := range h.Detail {
		delete(c.Detail, k)
		c.Detail[strings.Clone(k)] = strings.Clone(v)
	}
	return &c
}

func cloneStrings(texts ...*string) {
	for _, s := range texts {
		*s = strings.Clone(*s)
	}
}
