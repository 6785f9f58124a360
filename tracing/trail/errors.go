package trail

import (
	"errors"
	"net/url"
	"strings"
	"time"
)

// handshakePrefix is the text that the ClickHouse driver adds to errors during its handshake.
const handshakePrefix = "failed to query server hello: failed to query server hello info: sendQuery: "

// ErrorText returns a store error's message for display, without the driver's request URL and
// handshake prefix.
func ErrorText(err error) string {
	text := err.Error()
	if u, ok := errors.AsType[*url.Error](err); ok {
		text = strings.Replace(text, u.Error(), u.Err.Error(), 1)
	}
	return strings.Replace(text, handshakePrefix, "", 1)
}

// Starting is the error of a store that is not available yet for an expected reason, which it describes.
type Starting string

func (s Starting) Error() string { return string(s) }

// StartGrace is how long after a node's start its store may be unavailable without a warning. Other nodes may still be
// starting too.
const StartGrace = time.Minute

// Expected reports whether a failure of the store is part of a normal start, for a caller that started at the given time.
func Expected(err error, started time.Time) bool {
	_, starting := errors.AsType[Starting](err)
	return starting || time.Since(started) < StartGrace
}

// ErrTooLarge is wrapped by the error of a query that exceeded the store's limit on memory or rows.
var ErrTooLarge = errors.New("the query is too large")

// ErrTimedOut is wrapped by the error of a query that exceeded the store's limit on time. The store may only have been busy.
var ErrTimedOut = errors.New("the query timed out")
