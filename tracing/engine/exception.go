package engine

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// Exception is an error in ClickHouse's format, such as "Code: 60. DB::Exception: ...".
type Exception struct {
	Code int
	Text string // the whole message, including the code
}

func (e *Exception) Error() string { return e.Text }

// ClickHouse error codes that the front end returns itself.
const (
	codeBadArguments    = 36
	codeNotImplemented  = 48
	codeUnknownTable    = 60
	codeSyntax          = 62
	codeUnknownDatabase = 81
	codeUnknownSetting  = 115
	codeTimeout         = 159
	codeReadonly        = 164
	codeTooMany         = 202
	codeNetwork         = 210
	codeCancelled       = 394
	codeUnknown         = 1001
)

func exceptionf(code int, format string, args ...any) *Exception {
	return &Exception{code, fmt.Sprintf("Code: %d. DB::Exception: ", code) + fmt.Sprintf(format, args...)}
}

// parseException parses the engine's error text. The code may not be at the start, because chDB
// wraps some errors.
func parseException(text string) *Exception {
	text = strings.TrimSpace(text)
	if i := strings.Index(text, "Code: "); i >= 0 {
		digits := text[i+len("Code: "):]
		if end := strings.IndexByte(digits, '.'); end > 0 {
			if code, err := strconv.Atoi(digits[:end]); err == nil && code > 0 {
				return &Exception{code, text[i:]}
			}
		}
	}
	return exceptionf(codeUnknown, "%s", text)
}

// asException converts any error to an Exception.
func asException(err error) *Exception {
	if e, ok := errors.AsType[*Exception](err); ok {
		return e
	}
	return exceptionf(codeUnknown, "%v", err)
}

// status returns the HTTP status that a ClickHouse server uses for the error code.
func (e *Exception) status() int {
	switch e.Code {
	case codeUnknownTable, codeUnknownDatabase, 46, 50, 57: // unknown function, type; table exists
		return http.StatusNotFound
	// parse errors, types, unknown identifier, unknown setting
	case codeSyntax, 6, 26, 27, 38, 41, 43, 47, 53, 69, 70, 72, 115:
		return http.StatusBadRequest
	case codeTimeout:
		return http.StatusRequestTimeout
	case codeReadonly:
		return http.StatusForbidden
	case codeNotImplemented:
		return http.StatusNotImplemented
	case codeTooMany:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// param is the value of a {name:Type} placeholder, in its HTTP text form.
type param struct{ name, value string }

// summary holds the statistics of a statement.
type summary struct {
	rowsRead, bytesRead, rowsWritten, bytesWritten uint64
	elapsedNanos                                   int64
}
