package trail

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// A value is a key or a business ID. It consists of a prefix, which may be empty, and a stem: PAY_123 has the stem 123. Values with
// the same stem are forms of each other. That alone does not relate them, as order-1042 and customer-1042 show.

// stemDigits is the number of consecutive digits that start a stem. A shorter number can be part of a prefix, as in v2:8841.
const stemDigits = 3

// StemOf returns a value without its prefix. The stem is a UUID at the end of the value, or else starts at the first number of three
// digits or, failing that, at the last number. Without digits, it is the text after the last separator.
func StemOf(value string) string {
	if value == "" || len(value) >= stemDigits && isDigit(value[0]) && isDigit(value[1]) && isDigit(value[2]) {
		return value
	}
	if id := uuidAtEnd(value); id != "" {
		return id
	}
	start, _ := numberStart(value)
	if !isDigit(value[start]) {
		start = strings.LastIndexAny(value[:len(value)-1], PrefixSeparators) + 1
	}
	return value[start:]
}

// PrefixSeparators has the characters that commonly end a prefix.
const PrefixSeparators = "-_:/#."

// TailBytes is the length of a key's end by which IDSample.FormsOf also selects it.
const TailBytes = 8

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// numberStart returns the index of the first number with stemDigits digits. If there is none, it returns that of the last number, or 0.
func numberStart(value string) (start int, isLong bool) {
	digits := 0
	for i := range len(value) {
		if !isDigit(value[i]) {
			digits = 0
			continue
		}
		start = i - digits
		digits++
		if digits == stemDigits {
			return start, true
		}
	}
	return start, false
}

// uuidAtEnd returns the UUID with which a value ends, with or without hyphens. Its first letters would otherwise count as a prefix.
func uuidAtEnd(value string) string {
	const plain, hyphenated = 32, 36
	size := plain
	if len(value) >= hyphenated && value[len(value)-13] == '-' {
		size = hyphenated
	}
	start := len(value) - size
	if start < 0 || start > 0 && isDigit(value[start-1]) {
		return ""
	}
	for i := start; i < len(value); i++ {
		c := value[i]
		isHex := isDigit(c) || 'a' <= c|0x20 && c|0x20 <= 'f'
		if !isHex && (c != '-' || size == plain) {
			return ""
		}
	}
	return value[start:]
}

// SampleHash decides which keys a sample has: those whose hash is a multiple of some power of two. A sparse sample is thus part of
// every denser one. The hash ignores the text before the first number of three digits, so that the forms of a key are sampled together.
func SampleHash(key string) uint64 {
	if start, isLong := numberStart(key); isLong {
		return KeyHash(key[start:])
	}
	return KeyHash(key)
}

// HasLongNumber reports whether a key has a number of three digits, so that its SampleHash ignores its prefix.
func HasLongNumber(key string) bool {
	_, isLong := numberStart(key)
	return isLong
}

// A PrefixChange turns the values of an earlier step into those of a later one.
type PrefixChange struct {
	// From is removed from the start of a key, and To is added. Either may be empty.
	From, To string
	// Shift is set instead if one of the values is a business ID, whose text is unknown. It is the XOR of their keyed hashes.
	Shift int64
}

// PrefixChanges lists the ways in which a step changes prefixes. As text, they are separated by commas, and each is FROM=TO, or ~ and
// a shift in hexadecimal.
type PrefixChanges []PrefixChange

// MaxPrefixChanges limits the changes of one step.
const MaxPrefixChanges = 16

var prefixEscaper = strings.NewReplacer("%", "%25", ",", "%2C", "=", "%3D")

func (all PrefixChanges) String() string {
	texts := make([]string, len(all))
	for i, c := range all {
		if c.Shift != 0 {
			texts[i] = "~" + strconv.FormatInt(c.Shift>>stemBits, 16)
		} else {
			texts[i] = prefixEscaper.Replace(c.From) + "=" + prefixEscaper.Replace(c.To)
		}
	}
	return strings.Join(texts, ",")
}

// ParsePrefixChanges parses the result of PrefixChanges.String.
func ParsePrefixChanges(text string) (all PrefixChanges, err error) {
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		c, ok := parsePrefixChange(item)
		if !ok {
			return nil, fmt.Errorf("invalid prefix change %.100q: must be FROM=TO, such as ORD=PAY- or =PAY_, or as contrail flow prints it", item)
		}
		all = append(all, c)
	}
	if len(all) > MaxPrefixChanges {
		return nil, fmt.Errorf("%d prefix changes exceed the limit of %d", len(all), MaxPrefixChanges)
	}
	return all, nil
}

func parsePrefixChange(text string) (c PrefixChange, ok bool) {
	from, to, hasBoth := strings.Cut(text, "=")
	if !hasBoth {
		digits, isShift := strings.CutPrefix(text, "~")
		shift, err := strconv.ParseUint(digits, 16, prefixBits)
		return PrefixChange{Shift: int64(shift << stemBits)}, isShift && err == nil && shift != 0
	}
	from, errFrom := url.PathUnescape(from)
	to, errTo := url.PathUnescape(to)
	return PrefixChange{From: from, To: to}, errFrom == nil && errTo == nil && from != to
}

// HasShifts reports whether any change applies to business IDs.
func (all PrefixChanges) HasShifts() bool {
	return slices.ContainsFunc(all, func(c PrefixChange) bool { return c.Shift != 0 })
}

// Later returns the other forms that an earlier step's key can have in the later step.
func (all PrefixChanges) Later(key string) (forms []string) {
	for _, c := range all {
		if rest, ok := strings.CutPrefix(key, c.From); ok && c.Shift == 0 {
			forms = append(forms, c.To+rest)
		}
	}
	return forms
}

// Earlier returns the other forms that a later step's key can have had in the earlier step.
func (all PrefixChanges) Earlier(key string) (forms []string) {
	for _, c := range all {
		if rest, ok := strings.CutPrefix(key, c.To); ok && c.Shift == 0 {
			forms = append(forms, c.From+rest)
		}
	}
	return forms
}

// Shifted appends a hash, and the hashes of the value's other forms.
func (all PrefixChanges) Shifted(hashes []int64, hash int64) []int64 {
	hashes = append(hashes, hash)
	for _, c := range all {
		if c.Shift != 0 {
			hashes = append(hashes, hash^c.Shift)
		}
	}
	return hashes
}
