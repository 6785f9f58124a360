package search

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"hash/crc32"
)

// MaxCursorBytes limits the length of an encoded Cursor.
const MaxCursorBytes = 24 << 10

// A Cursor is the state of a search, from which another request can continue it on any node. The user holds it, so it
// contains no message contents, and grants no rights.
type Cursor struct {
	Search     uint32 `json:"s"` // see Fingerprint
	FromMicros int64  `json:"f"`
	ToMicros   int64  `json:"t"`

	Brokers map[string]progress `json:"b,omitempty"` // by broker group
	Matched int64               `json:"m,omitempty"`
	Bytes   int64               `json:"y,omitempty"`
	Gaps    map[string]int64    `json:"g,omitempty"` // number of searched messages with each gap code
}

// progress is the state of a search in one broker group.
type progress struct {
	Before   int64 `json:"p"` // log position of the oldest searched message; 0 if there is none
	Searched int64 `json:"n"`
}

// Fingerprint identifies a search, so that a cursor is not applied to another one by mistake.
func Fingerprint(topic, lite string, q Query) uint32 {
	b, _ := json.Marshal([]any{topic, lite, q}) // it cannot fail
	return crc32.ChecksumIEEE(b)
}

// Before returns the log position in each broker group before which the search continues.
func (c *Cursor) Before() map[string]int64 {
	before := map[string]int64{}
	for name, p := range c.Brokers {
		before[name] = p.Before
	}
	return before
}

// String encodes c for a URL.
func (c *Cursor) String() string {
	b, _ := json.Marshal(c) // it cannot fail
	return base64.RawURLEncoding.EncodeToString(b)
}

// ParseCursor decodes the result of Cursor.String for the search with the given fingerprint.
func ParseCursor(text string, fingerprint uint32) (c Cursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || json.Unmarshal(b, &c) != nil || c.FromMicros >= c.ToMicros {
		return Cursor{}, errors.New("the value of next in an earlier response")
	}
	if c.Search != fingerprint {
		return Cursor{}, errors.New("the same topic, text and condition as in the search that it continues")
	}
	return c, nil
}
