package vfs

import "testing"

// Blocks reserved for the superuser count as neither used nor free, which matches the percentage that df shows.
func TestUsageExcludesReservedBlocks(t *testing.T) {
	total, free := usable(66_053_021, 51_792_036, 9_614_331)
	if total != 23_875_316 || free != 9_614_331 {
		t.Errorf("got %d free blocks of %d, want 9614331 of 23875316", free, total)
	}
	total, free, err := OS{}.Usage(t.TempDir())
	if err != nil || free < 0 || free > total {
		t.Errorf("invalid usage: %d bytes free of %d; error: %v", free, total, err)
	}
}
