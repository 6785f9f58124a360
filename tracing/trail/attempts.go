package trail

import (
	"cmp"
	"context"
	"strings"
)

// An Attempt is an application's report of one call of its handler, received over OTLP. It is not evidence of the broker, so no
// verdict or fate depends on it.
type Attempt struct {
	ID             string `json:"id"`             // message ID
	Topic          string `json:"topic"`          // topic to which the message was sent
	Service        string `json:"service"`        // the application's service.name
	Version        string `json:"version"`        // its service.version
	Host           string `json:"host"`           // its host.name
	ReportedBy     string `json:"reportedBy"`     // user who sent the report; empty without access control
	TraceID        string `json:"traceId"`        // trace of the handler's span, 32 hex digits
	AtMicros       int64  `json:"atMicros"`       // start by the application's clock, in Unix microseconds
	DurationMicros int64  `json:"durationMicros"` // time that the handler took, in microseconds
	Call           string `json:"call"`           // name of its slowest call; empty if it reported none
	CallMicros     int64  `json:"callMicros"`     // time that this call took, in microseconds
	// Whether only a log record has arrived, as with sampling. The duration is then unknown, and atMicros is the time of that record.
	WithoutSpan bool `json:"withoutSpan"`
	// The errors that it reported, starting with the one that ended it. An empty list does not mean that there was none.
	Errors []HandlerError `json:"errors"`

	// The consumer groups whose deliveries fit the report. It has one element if the group is known.
	Groups []string `json:"groups"`
	Number int      `json:"number"` // the group's attempt, from 1; 0 if the delivery is unknown, or if earlier attempts are left out
	Client string   `json:"client"` // client ID of the consumer; empty if the delivery is unknown
	// time of the delivery by the broker's clock, in Unix microseconds; 0 if the delivery is unknown
	DeliveredMicros int64  `json:"deliveredMicros"`
	Position        int64  `json:"position"`           // log position of the delivered copy; 0 if the delivery is unknown
	Acknowledged    bool   `json:"acknowledged"`       // whether the message was acknowledged after this call, without a retry
	TraceURL        string `json:"traceUrl,omitempty"` // the trace in the tool that console.traceURL names

	Clues Clues `json:"-"`
}

// Clues are the fields of a report that serve only to find its delivery.
type Clues struct {
	Trace         [2]uint64
	Span          uint64
	Below         []uint64 // IDs of spans below the handler's; set only in a lifecycle
	Process       uint64   // a hash of the attributes that identify the process
	PID           int64    // 0 if unknown
	IP            string   // may be empty, as may the next two
	Group, Client string
	// MayBe lists, separated by spaces, the groups of which the sender may be a consumer. It is empty if that is any.
	MayBe          string
	ResentMicros   int64 // when the message was next resent or replayed to the group; 0 if it was not
	RecordedMicros int64 // when a node received it
	// Stated is the attempt's number according to a ListenerFailure, or 0 if it has none.
	Stated int
}

// Group returns the attempt's consumer group, or "" if that is not certain.
func (a *Attempt) Group() string {
	if len(a.Groups) != 1 {
		return ""
	}
	return a.Groups[0]
}

// Micros returns the time of the attempt, by the broker's clock if possible.
func (a *Attempt) Micros() int64 { return cmp.Or(a.DeliveredMicros, a.AtMicros) }

// Application returns the service with its version.
func (a *Attempt) Application() string { return strings.TrimSpace(a.Service + " " + a.Version) }

// Describe returns the title of one of the attempt's errors with its place and the application, such as
// "IllegalStateException: no rate for CHF (Rates.java:41, invoicing 5.3.1)".
func (a *Attempt) Describe(e *HandlerError) string {
	if where := strings.Trim(e.Place+", "+a.Application(), ", "); where != "" {
		return e.Title() + " (" + where + ")"
	}
	return e.Title()
}

// An AttemptRow is a row of the table of attempts. An attempt has a row for each of its errors and for each part that arrived
// separately, and the same row may be stored twice.
type AttemptRow struct {
	Attempt              // without Errors
	Error   HandlerError // the zero value for none
	Spans   []uint64     // IDs of spans below the handler's, to which later parts may refer
}

// An AttemptQuery selects messages by the reports of their attempts. It cannot tell the groups apart exactly, so callers filter the
// result of Attempts.
type AttemptQuery struct {
	Topics               []string // empty for all
	Group                string   // excludes the reports that name another group; may be empty
	FromMicros, ToMicros int64    // when the report arrived
	Failed               bool     // only attempts with an error
	Dead                 bool     // only the messages that Group has dead-lettered since FromMicros
	NotDead              bool     // only the others
	MayBeAcknowledged    bool     // only attempts with an error that is not a ListenerFailure
	Error                string   // only attempts with the error of this ID
	Limit                int
}

// MaxAttemptIDs limits the IDs in a call to Handlers.Attempts.
const MaxAttemptIDs = 1000

// Handlers queries the reports of applications.
type Handlers interface {
	// HasReports quickly tells whether the trail is known to have any report.
	HasReports(ctx context.Context) bool
	// Reported returns the IDs of the matching messages, those with the newest reports first.
	Reported(ctx context.Context, q AttemptQuery) ([]string, error)
	// Attempts returns the attempts of some messages by their ID, oldest first, matched to their deliveries.
	Attempts(ctx context.Context, ids []string) (map[string][]Attempt, error)
}
