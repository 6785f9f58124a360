package api

import (
	"strconv"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// BodySearch is one line of a streamed search inside bodies. Each line has the matches since the previous line, and the
// state of the whole search, including any earlier requests that it continues.
type BodySearch struct {
	Matches []BodyMatch `json:"matches"` // further matches, newest first
	Done    bool        `json:"done"`    // whether this is the last line
	// found if any message matches, nothing if none does and there are no gaps, and otherwise not-recorded.
	Answer trail.Answer `json:"answer"`
	Text   string       `json:"text"` // one-sentence summary
	// The budget that ended the search early: limit, maxBytes or timeout; absent if none did.
	StoppedBy string `json:"stoppedBy,omitempty"`
	// Value for the parameter next that continues the search after this line; absent if no messages remain.
	Next       string `json:"next,omitempty"`
	FromMicros int64  `json:"fromMicros"` // start of the range, Unix µs
	ToMicros   int64  `json:"toMicros"`   // end of the range, Unix µs
	Matched    int64  `json:"matched"`    // number of matching messages so far
	Searched   int64  `json:"searched"`   // number of messages read so far
	Messages   int64  `json:"messages"`   // number of retained messages in the range, in the broker groups that responded
	Bytes      int64  `json:"bytes"`      // stored size of the messages read so far
	// Duration of this request so far in µs.
	ElapsedMicros int64           `json:"elapsedMicros"`
	Brokers       []SearchedRange `json:"brokerGroups"` // progress in each broker group
	// Everything in the range that was not searched, or only in part. If it is empty, the result is complete.
	Gaps  []SearchGap `json:"gaps"`
	Notes []SearchGap `json:"notes"` // facts that explain the result but leave it complete
}

// BodyMatch is a message that a search inside bodies has found.
type BodyMatch struct {
	ID          string   `json:"id"`          // message ID
	OffsetID    string   `json:"offsetId"`    // offset message ID of this copy
	Broker      string   `json:"broker"`      // broker group name
	QueueID     int32    `json:"queueId"`     // queue ID
	QueueOffset int64    `json:"queueOffset"` // offset in the queue
	Position    int64    `json:"position"`    // position in the broker group's log
	StoredAt    int64    `json:"storedAt"`    // store time, Unix ms
	Tag         string   `json:"tag"`         // message tag
	Keys        []string `json:"keys"`        // message keys
	Excerpt     Excerpt  `json:"excerpt"`     // part of the decoded body
}

// Excerpt is the part of a body around the text that was found or, without text, its start.
type Excerpt struct {
	Before string `json:"before"` // up to 80 bytes before the text, after "…" if there are more
	Match  string `json:"match"`  // the text as the body has it
	After  string `json:"after"`  // up to 160 bytes after the text, before "…" if there are more
}

// SearchedRange is the progress of a search in one broker group.
type SearchedRange struct {
	Broker   string `json:"broker"`   // broker group name
	Messages int64  `json:"messages"` // number of retained messages in the range
	Searched int64  `json:"searched"` // number of them that were read, starting with the newest
}

// SearchGap describes messages that a search did not cover.
type SearchGap struct {
	// unfinished, deleted, deleted-meanwhile, unreachable, unreadable, unconfirmed, lite-expired, lite-limit, pending, hidden,
	// masked, truncated, corrupt, encoding, not-json or condition-failed; for a note, missing-field.
	Code     string `json:"code"`
	Broker   string `json:"broker,omitempty"`   // the broker group, if the gap concerns only one
	Messages int64  `json:"messages,omitempty"` // number of messages; absent if unknown
	// The messages were stored at or before this time, Unix µs; absent if that is not known.
	UntilMicros int64  `json:"untilMicros,omitempty"`
	Example     string `json:"example,omitempty"` // ID of one of the messages
	Detail      string `json:"detail,omitempty"`  // the error, or the name of the missing field
	Text        string `json:"text"`              // one-sentence summary
}

// Values of SearchGap.Code.
const (
	GapUnfinished       = "unfinished"        // the search was canceled or reached its limit on matches, bytes or time; it can be continued
	GapDeleted          = "deleted"           // retention may have deleted messages in the range
	GapDeletedMeanwhile = "deleted-meanwhile" // retention deleted messages during the search
	GapUnreachable      = "unreachable"       // a broker group could not be reached; the search can be continued
	GapUnreadable       = "unreadable"        // a log or object store could not be read; the search can be continued
	GapUnconfirmed      = "unconfirmed"       // a broker group has no leader, so its newest messages may be missing
	GapLiteExpired      = "lite-expired"      // expired lite topics are not searched
	GapPending          = "pending"           // scheduled messages or open transactions have yet to reach the topic
	GapLiteLimit        = "lite-limit"        // only the most recently written lite topics were searched
	GapHidden           = "hidden"            // the user may not see some messages or their bodies
	GapMasked           = "masked"            // masked values were not searched
	GapTruncated        = "truncated"         // a body expands beyond the limit
	GapCorrupt          = "corrupt"           // a body cannot be decompressed
	GapEncoding         = "encoding"          // a text body is neither in UTF-8 nor in the encoding that log.bodyEncoding declares
	GapNotJSON          = "not-json"          // the condition needs fields, and a body cannot be parsed
	GapConditionFailed  = "condition-failed"  // the condition failed, for example by comparing a string with a number
	NoteMissingField    = "missing-field"     // not a gap: some messages lack a field of the condition
)

// Values of BodySearch.StoppedBy, which are also the names of the parameters that set these budgets.
const (
	StoppedByLimit   = "limit"
	StoppedByBytes   = "maxBytes"
	StoppedByTimeout = "timeout"
)

const searchText = catalog.Section("search")

// Localize implements catalog.Localizer.
func (s *BodySearch) Localize(l catalog.Locale) {
	code := "partial"
	switch {
	case len(s.Gaps) == 0 && s.Messages == 0:
		code = "empty"
	case len(s.Gaps) == 0:
		code = "complete"
	case s.Matched == 0:
		code = "unknown"
	}
	values := catalog.Values("matched", s.Matched, "searched", s.Searched, "messages", s.Messages)
	if s.StoppedBy != "" {
		values["stop"] = "stopped-by-" + s.StoppedBy
	}
	s.Text = searchText.Text(l, code, values)
}

// Localize implements catalog.Localizer.
func (g *SearchGap) Localize(l catalog.Locale) {
	values := catalog.Values("broker", g.Broker, "messages", g.Messages, "detail", g.Detail)
	if g.UntilMicros != 0 {
		values["until"] = strconv.FormatInt(g.UntilMicros, 10)
	}
	if l.Zone == nil {
		values["utc"] = "true"
	}
	g.Text = searchText.Text(l, "gap-"+g.Code, values)
}
