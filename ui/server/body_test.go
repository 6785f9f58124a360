package server

import "testing"

// Text stays text wherever truncation cuts it, and loses only the character that was cut.
func TestTruncatedTextIsText(t *testing.T) {
	const whole = "订单已支付é😀ok"
	for n := range len(whole) + 1 {
		want := 0
		for i := range whole + " " {
			if i <= n {
				want = i
			}
		}
		if kind, text := kindOf([]byte(whole[:n]), true); kind != "text" || text != whole[:want] {
			t.Errorf("first %d bytes: got %s %q, want text %q", n, kind, text, whole[:want])
		}
	}
}
