package trail

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Values of HandlerError.Source.
const (
	ErrorThrown   = "thrown" // an exception on the handler's own span
	ErrorLogged   = "logged" // an exception in a log record
	ErrorOfStatus = "status" // the status of the handler's span, without an exception
	ErrorOfCall   = "call"   // a failed span below the handler's
	ErrorInText   = "text"   // a log record without an exception
)

// A HandlerError is an error that an application has reported.
type HandlerError struct {
	// Errors of one service have the same ID if their root causes, the application's frames and the fixed words of their messages are equal.
	ID string `json:"id"`
	// thrown, logged, status (of the handler's span), call (a failed call) or text (a log record without an exception)
	Source    string `json:"source"`
	Type      string `json:"type"`      // the exception's type; may be empty
	CauseType string `json:"causeType"` // the type of its root cause; empty if it has no cause
	Message   string `json:"message"`   // its message, followed by that of its root cause
	Place     string `json:"place"`     // file and line of the innermost frame in the application's own code; may be empty
	Detail    string `json:"detail"`    // the failed statement or call, or the text that was logged with the exception
	Stack     string `json:"stack"`     // its frames, one to a line, without messages
	AtMicros  int64  `json:"atMicros"`  // when it occurred by the application's clock, in Unix microseconds
	Masked    bool   `json:"masked"`    // whether a masking rule of the topic hides the message and the detail

	// The lines of the stack, from 0, whose frames belong to libraries. It is set only in a lifecycle.
	LibraryLines []int `json:"libraryLines,omitempty"`
	// When the trail first recorded this error, in Unix microseconds. It is set only in the lifecycle of a dead letter.
	FirstMicros int64 `json:"firstMicros,omitempty"`
	// By consumer group, the number of dead letters in the trail whose last reported failure is this error, including this one.
	DeadLetters map[string]int64 `json:"deadLetters,omitempty"`
}

// CausedBy precedes the root cause in HandlerError.Message.
const CausedBy = "\nCaused by: "

// RootCause returns the type and the text of the root cause in the error's message. They are empty if it has none.
func (e *HandlerError) RootCause() (kind, text string) {
	at := strings.LastIndex(e.Message, CausedBy)
	if at < 0 {
		return "", ""
	}
	kind, text, _ = strings.Cut(e.Message[at+len(CausedBy):], ": ")
	if strings.ContainsAny(kind, " \n") { // the application's own text
		return "", ""
	}
	return kind, text
}

// Mask hides the texts that can quote a message.
func (e *HandlerError) Mask() { e.Message, e.Detail, e.Masked = "", "", true }

// Title returns the error's root cause in one line, such as "IllegalStateException: no rate for CHF".
func (e *HandlerError) Title() string {
	kind, text := e.RootCause()
	if kind = cmp.Or(kind, e.CauseType); kind == "" { // a wrapper's text must not pass for that of a cause without one
		kind = e.Type
		text, _, _ = strings.Cut(e.Message, CausedBy)
	}
	kind, text = kind[strings.LastIndexByte(kind, '.')+1:], FirstLine(text)
	switch {
	case kind != "" && text != "":
		return kind + ": " + text
	case e.Masked:
		return cmp.Or(kind, "***")
	}
	return cmp.Or(kind, text, e.Detail)
}

// FirstLine returns the first line of an error's text. If that ends with a colon, the second line is added.
func FirstLine(text string) string {
	line, rest, _ := strings.Cut(strings.TrimSpace(text), "\n")
	if line = strings.TrimSpace(line); strings.HasSuffix(line, ":") || strings.HasSuffix(line, "：") {
		second, _, _ := strings.Cut(rest, "\n")
		line = strings.TrimSpace(line + " " + strings.TrimSpace(second))
	}
	return line
}

// ConsumeResults are the values of error.type that say only that a handler has failed.
var ConsumeResults = []string{"FAILED", "FAILURE", "EXCEPTION", "RETURNNULL", "RECONSUME_LATER", "SUSPEND_CURRENT_QUEUE_A_MOMENT", "_OTHER"}

// IsConsumeResult reports whether an error's type is one of ConsumeResults.
func IsConsumeResult(kind string) bool { return slices.Contains(ConsumeResults, kind) }

// A ListenerFailure is the warning that Spring's RocketMQ starter logs when a listener has thrown.
type ListenerFailure struct {
	ID, Topic string
	Attempt   int // from 1
}

// ListenerFailurePrefix starts the text of a ListenerFailure.
const ListenerFailurePrefix = "consume message failed. messageId:"

// ParseListenerFailure parses the text of a log record.
func ParseListenerFailure(text string) (f ListenerFailure, ok bool) {
	rest, ok := strings.CutPrefix(text, ListenerFailurePrefix)
	if !ok {
		return f, false
	}
	f.ID, rest, _ = strings.Cut(rest, ", topic:")
	f.Topic, rest, _ = strings.Cut(rest, ", reconsumeTimes:")
	rest, _, _ = strings.Cut(rest, ",") // older versions add the error
	retries, err := strconv.ParseUint(rest, 10, 31)
	f.Attempt = int(retries) + 1
	return f, err == nil
}
