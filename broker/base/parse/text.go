package parse

import "github.com/contrailmq/contrail/broker/base/charset"

// Text returns the contents of a file as UTF-8 without a byte order mark. It is UTF-16 if it starts with that encoding's byte order mark.
func Text(b []byte) string {
	text, _ := charset.UTF8.File(b) // invalid UTF-8 stays as it is, and does no harm in a comment
	return string(text)
}
