package groups

import (
	"testing"
)

func TestSizeLimitFreeing(t *testing.T) {
	for _, c := range []struct {
		logs        []int64
		bytes, want int64
	}{{[]int64{100, 10}, 25, 70}, {[]int64{100, 90}, 25, 80}, {[]int64{40}, 100, 20}, {[]int64{20, 10}, 5, 0}} {
		if got := sizeLimitFreeing(c.bytes, c.logs, 10); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
