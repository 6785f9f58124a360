//go:build exhaustive

package findings

import "testing"

func TestMemoryIsBoundedWith200000Groups(t *testing.T) { fillLimits(t, 200_000, history+1) }
