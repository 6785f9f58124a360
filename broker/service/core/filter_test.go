package core

import (
	"fmt"
	"strings"
	"testing"
)

// The cache of compiled expressions stays within its size limit.
func TestCompiledExpressionsAreBounded(t *testing.T) {
	var c sqlFilters
	pad := strings.Repeat("x", 10_000)
	for i := range 1000 {
		if _, err := c.of(fmt.Sprintf("a = '%s%d'", pad, i)); err != nil {
			t.Fatal(err)
		}
		if c.bytes > maxCachedSQLBytes || len(c.by) > maxCachedSQLBytes/len(pad) {
			t.Fatalf("%d expressions of %d bytes are cached", len(c.by), c.bytes)
		}
	}
	first, _ := c.of("b = 1")
	if again, _ := c.of("b = 1"); again != first {
		t.Fatal("a cached expression was compiled again")
	}
}
