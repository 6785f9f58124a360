package h2

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/metadata"
)

// header holds the request headers of a call.
type header struct {
	fields      []hpack.HeaderField
	bytes       int // total size, as defined in RFC 9113, section 6.5.2
	path        string
	post        bool
	contentType string
	encoding    string
	timeout     string
}

func (h *header) reset() {
	clear(h.fields)
	*h = header{fields: h.fields[:0]}
}

func (h *header) add(f hpack.HeaderField) {
	h.bytes += int(f.Size())
	if h.bytes > maxHeaderBytes {
		return
	}
	switch f.Name {
	case ":path":
		h.path = f.Value
	case ":method":
		h.post = f.Value == "POST"
	case "content-type":
		h.contentType = f.Value
	case "grpc-encoding":
		h.encoding = f.Value
	case "grpc-timeout":
		h.timeout = f.Value
	}
	h.fields = append(h.fields, f)
}

const grpcContentType = "application/grpc"

// isGRPC reports whether the content type is application/grpc, optionally followed by "+codec" or
// by parameters.
func (h *header) isGRPC() bool {
	rest, ok := strings.CutPrefix(strings.ToLower(h.contentType), grpcContentType)
	return ok && (rest == "" || rest[0] == '+' || rest[0] == ';')
}

// metadata returns the application-level headers, filtered and decoded as grpc-go does.
func (h *header) metadata() (metadata.MD, error) {
	md := make(metadata.MD, len(h.fields))
	values := make([]string, len(h.fields))
	for i := range h.fields {
		f := &h.fields[i]
		switch f.Name {
		case ":authority", "user-agent", "content-type":
		case "te", "grpc-timeout", "grpc-encoding", "grpc-message-type", "grpc-message", "grpc-status":
			continue
		default:
			if strings.HasPrefix(f.Name, ":") {
				continue
			}
		}
		value := f.Value
		if strings.HasSuffix(f.Name, "-bin") {
			b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(value, "="))
			if err != nil {
				return nil, fmt.Errorf("header %s is not valid base64: %w", quote(f.Name), err)
			}
			value = string(b)
		}
		if had, ok := md[f.Name]; ok {
			md[f.Name] = append(had, value)
			continue
		}
		values[i] = value
		md[f.Name] = values[i : i+1 : i+1]
	}
	return md, nil
}

var timeoutUnits = map[byte]time.Duration{'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond,
	'u': time.Microsecond, 'n': time.Nanosecond}

const timeoutDigits = 8

// parseTimeout parses a grpc-timeout value: up to 8 digits followed by a unit.
func parseTimeout(text string) (time.Duration, error) {
	n := len(text) - 1
	if n < 1 || n > timeoutDigits {
		return 0, fmt.Errorf("malformed grpc-timeout %s: must be 1 to 8 digits and a unit", quote(text))
	}
	unit, ok := timeoutUnits[text[n]]
	v, err := strconv.ParseUint(text[:n], 10, 63)
	if !ok || err != nil {
		return 0, fmt.Errorf("malformed grpc-timeout %s: must be 1 to 8 digits and one of the units HMSmun", quote(text))
	}
	if v > uint64(math.MaxInt64/unit) {
		return math.MaxInt64, nil
	}
	return time.Duration(v) * unit, nil
}

const maxQuoted = 100

// quote truncates and quotes text from the peer for use in an error message.
func quote(text string) string { return strconv.Quote(text[:min(len(text), maxQuoted)]) }

// percentEncode encodes a status message for the grpc-message trailer. Printable ASCII other than
// '%' is unchanged. The result is truncated at a character boundary to at most limit bytes.
func percentEncode(text string, limit int) string {
	const digits = "0123456789ABCDEF"
	plain := func(r rune) bool { return ' ' <= r && r <= '~' && r != '%' }
	if len(text) <= limit && !strings.ContainsFunc(text, func(r rune) bool { return !plain(r) }) {
		return text
	}
	b := make([]byte, 0, limit)
	for _, r := range text {
		if plain(r) && len(b) < limit {
			b = append(b, byte(r))
			continue
		}
		utf := string(r) // U+FFFD for invalid UTF-8
		if len(b)+len("%00")*len(utf) > limit {
			break
		}
		for _, c := range []byte(utf) {
			b = append(b, '%', digits[c>>4], digits[c&15])
		}
	}
	return string(b)
}
