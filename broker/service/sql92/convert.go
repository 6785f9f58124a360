package sql92

import (
	"math"
	"strconv"
)

// parseInt parses b like java.lang.Long.valueOf: an optional sign followed by digits. The value
// must fit in a signed integer of the given number of bits.
func parseInt(b []byte, bits uint) (int64, bool) {
	negative := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		negative = b[0] == '-'
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	limit, n := uint64(1)<<(bits-1), uint64(0)
	for _, c := range b {
		if !isDigit(c) || n > limit/10 { // the second test keeps n*10 from wrapping around
			return 0, false
		}
		n = n*10 + uint64(c-'0')
		if n > limit {
			return 0, false
		}
	}
	if negative {
		return -int64(n), true
	}
	return int64(n), n < limit
}

// parseDouble parses b like java.lang.Double.valueOf. It accepts surrounding whitespace, NaN, Infinity, an
// f or d suffix, and hexadecimal with an exponent. Values that are too large become infinite.
func parseDouble(b []byte) (float64, bool) {
	b = trim(b)
	sign, rest := 1.0, b
	if len(rest) > 0 && (rest[0] == '-' || rest[0] == '+') {
		if rest[0] == '-' {
			sign = -1
		}
		rest = rest[1:]
	}
	switch string(rest) {
	case "NaN":
		return math.NaN(), true
	case "Infinity":
		return math.Inf(int(sign)), true
	}
	if n := len(rest); n > 0 && (rest[n-1]|0x20 == 'f' || rest[n-1]|0x20 == 'd') {
		rest = rest[:n-1]
	}
	if !isDecimal(rest) && !isHexadecimal(rest) {
		return 0, false
	}
	f, _ := strconv.ParseFloat(string(rest), 64) // the syntax is valid; on overflow f is +Inf
	return sign * f, true
}

func trim(b []byte) []byte {
	for len(b) > 0 && b[0] <= ' ' {
		b = b[1:]
	}
	for len(b) > 0 && b[len(b)-1] <= ' ' {
		b = b[:len(b)-1]
	}
	return b
}

// isDecimal reports whether b consists of digits with at most one point and an optional exponent.
func isDecimal(b []byte) bool {
	b, n := mantissa(b, isDigit)
	if n == 0 {
		return false
	}
	if len(b) == 0 {
		return true
	}
	return b[0]|0x20 == 'e' && isExponent(b[1:])
}

// isHexadecimal reports whether b consists of 0x, hex digits with at most one point, and a binary exponent.
func isHexadecimal(b []byte) bool {
	if len(b) < 3 || b[0] != '0' || b[1]|0x20 != 'x' {
		return false
	}
	b, n := mantissa(b[2:], func(c byte) bool { return isDigit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' })
	return n > 0 && len(b) > 0 && b[0]|0x20 == 'p' && isExponent(b[1:])
}

// mantissa skips digits and at most one point, and returns the rest of b and the number of digits.
func mantissa(b []byte, digit func(byte) bool) (rest []byte, n int) {
	point := false
	for len(b) > 0 && (digit(b[0]) || b[0] == '.' && !point) {
		if b[0] == '.' {
			point = true
		} else {
			n++
		}
		b = b[1:]
	}
	return b, n
}

func isExponent(b []byte) bool {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		b = b[1:]
	}
	for _, c := range b {
		if !isDigit(c) {
			return false
		}
	}
	return len(b) > 0
}

// isTrue reports whether b is "true", ignoring case, like java.lang.Boolean.valueOf.
func isTrue(b []byte) bool {
	return len(b) == 4 && b[0]|0x20 == 't' && b[1]|0x20 == 'r' && b[2]|0x20 == 'u' && b[3]|0x20 == 'e'
}

// compareDoubles compares like java.lang.Double.compareTo: NaN is the largest value and equals
// itself, and -0.0 is less than 0.0.
func compareDoubles(a, b float64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	case a == b && a != 0:
		return 0
	}
	return compareInts(rank(a), rank(b))
}

// rank orders the values that < and > cannot: negative zero, zero and NaN.
func rank(f float64) int64 {
	switch {
	case f != f:
		return 2
	case f == 0 && math.Signbit(f):
		return -1
	case f == 0:
		return 0
	}
	return 1
}

func compareInts(a, b int64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}
