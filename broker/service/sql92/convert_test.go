package sql92

import (
	"strconv"
	"testing"
)

func TestParseIntRejectsOverflow(t *testing.T) {
	for _, text := range []string{"9223372036854775807", "9223372036854775808", "-9223372036854775808",
		"-9223372036854775809", "18446744073709551617", "92233720368547758080", "2147483647", "2147483648",
		"-2147483648", "000000000000000000000007"} {
		for _, bits := range []int{32, 64} {
			want, err := strconv.ParseInt(text, 10, bits)
			if got, ok := parseInt([]byte(text), uint(bits)); ok != (err == nil) || ok && got != want {
				t.Errorf("parseInt(%s, %d) = %d, %t; want %d, %v", text, bits, got, ok, want, err)
			}
		}
	}
}
