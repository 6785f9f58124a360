package trail

import (
	"errors"
	"net/url"
	"strings"
)

// handshakePrefix is the text that the ClickHouse driver adds to errors during its handshake.
const handshakePrefix = "failed to query server hello: failed to query server hello info: sendQuery: "

// ErrorText returns a store error's message for display, without the driver's request URL and
// handshake prefix.
func ErrorText(err error) string {
	text := err.Error()
	var u *url.Error
	if errors.As(err, &u) {
		text = strings.Replace(text, u.Error(), u.Err.Error(), 1)
	}
	return strings.Replace(text, handshakePrefix, "", 1)
}
