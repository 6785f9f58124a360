package trail

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unsafe"

	"github.com/dchest/siphash"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
)

// An IDHasher hashes business IDs with a cluster's secret key. Neither the key nor the hash of a message key may be stored
// in ClickHouse. Keys are stored in plain text, so either would let a SQL user match values with hashes (ADR 43).
type IDHasher struct {
	k0, k1      uint64
	fingerprint string
}

const idKeyBytes = 16

// NewIDKey returns a random key for an IDHasher.
func NewIDKey() []byte {
	key := make([]byte, idKeyBytes)
	_, _ = rand.Read(key) // it never fails
	return key
}

// NewIDHasher returns the hasher for a result of NewIDKey.
func NewIDHasher(key []byte) (*IDHasher, error) {
	if len(key) != idKeyBytes {
		return nil, fmt.Errorf("the key for business IDs has %d bytes, want %d", len(key), idKeyBytes)
	}
	h := &IDHasher{k0: binary.LittleEndian.Uint64(key), k1: binary.LittleEndian.Uint64(key[8:])}
	h.fingerprint = fmt.Sprintf("%04x", uint16(h.Hash(""))) // no ID is empty
	return h, nil
}

// The low bits of a hash depend only on the value's stem, and the others on its prefix too.
const (
	HashBits   = 60 // the index of places uses larger numbers for its own marks
	stemBits   = 32
	prefixBits = HashBits - stemBits
	StemMask   = 1<<stemBits - 1
)

// Hash returns the hash of a value, which is positive. Its stem yields 48 bits, so one in 28,000 lookups among ten billion IDs has a
// false match. The hash of a prefix is XORed into the bits above StemMask. All forms of a value are therefore sampled together, and a
// constant change of the prefix is a constant difference between hashes.
func (h *IDHasher) Hash(value string) int64 {
	stem := StemOf(value)
	hash := siphash.Hash(h.k0, h.k1, bytesOf(stem)) >> 16
	if prefix := value[:len(value)-len(stem)]; prefix != "" {
		hash ^= siphash.Hash(^h.k0, h.k1, bytesOf(prefix)) >> (64 - prefixBits) << stemBits
	}
	return int64(max(hash, 1))
}

func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// Fingerprint returns four hex digits that distinguish the key from others.
func (h *IDHasher) Fingerprint() string { return h.fingerprint }

// An IDSet holds the business IDs of a message. A value that is also one of the message's keys is not included.
type IDSet struct {
	State businessid.State // empty means businessid.Unscanned
	// Fields and Hashes have one element for each ID. Fields may be shared with other messages, and must not be modified.
	Fields []string
	Hashes []int64
	// Irregular is businessid.Result.Irregular, and Fingerprint is that of the IDHasher. Queries do not set them.
	Irregular   bool
	Fingerprint string
}

// FieldOf returns the first field whose value has a hash, or "" if there is none.
func (s *IDSet) FieldOf(hash int64) string {
	if i := slices.Index(s.Hashes, hash); i >= 0 {
		return s.Fields[i]
	}
	return ""
}

// MayLack reports whether the message may have a value of a field that the set does not have.
func (s *IDSet) MayLack(field string) bool {
	return s.State != businessid.Complete && (businessid.InList(field) || !slices.Contains(s.Fields, field))
}

// SentTo returns the topic to which the producer sent the message, or "" for a retry or a dead letter whose topic is unknown.
func (m *Message) SentTo() string {
	topic := m.Topic
	if message.IsHoldingTopic(topic) {
		topic = m.RealTopic
	}
	group, isOwned := message.OwnerOf(topic)
	if !isOwned {
		return topic
	}
	rest := strings.TrimPrefix(strings.TrimPrefix(topic, RetryPrefix), group)
	if popped, ok := strings.CutPrefix(rest, string(message.PopRetryMark)); ok && m.OriginTopic == "" {
		return popped
	}
	return m.OriginTopic
}

// AnyField is the value of Query.Field that searches the keys and all business IDs.
const AnyField = "*"

// An UnindexedRange is a time in which some messages of a topic may have business IDs that the trail lacks.
type UnindexedRange struct {
	Topic string `json:"topic"` // empty for all topics
	// unscanned (recorded by an earlier version, or while the index was off on the node), limited (beyond a limit of the scan),
	// off (the topic's setting), named (that setting names other fields), unreadable (binary or free text), hidden (masked)
	// or withheld (like a phone or card number)
	Reason     businessid.State `json:"reason"`
	FromMicros int64            `json:"fromMicros"` // start of the range, in Unix microseconds
	ToMicros   int64            `json:"toMicros"`   // end of the range, in Unix microseconds
}

// BusinessIDs describes the index of business IDs. Search uses that index if Query.Field is set.
type BusinessIDs interface {
	// IDHasher returns nil if this node does not use the index, or does not have its key yet.
	IDHasher() *IDHasher
	// Unindexed returns one range for each topic and reason, sorted by topic. Without a topic, it covers all topics, and its
	// ranges may be up to a minute too long at each end. It ignores masking. The result is empty if IDHasher returns nil.
	Unindexed(ctx context.Context, topic string, fromMicros, toMicros int64) ([]UnindexedRange, error)
}
