package rules

import (
	"regexp"
	"strings"
)

var serverErrorPattern = regexp.MustCompile("^(?:" + strings.TrimSuffix(strings.TrimPrefix(serverErrors, `response_code=~"`), `"`) +
	")$")

// IsServerError reports whether a send with this response_code label counts as failed.
func IsServerError(code string) bool { return serverErrorPattern.MatchString(code) }
