package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/ledger"
)

// Limits on the stored parts of a thread dump.
const (
	maxStackBytes = 8 << 10 // bytes
	maxBlocked    = 20
)

// BlockedThreads returns the name and top frame of each thread that is waiting for a lock, for up to maxBlocked
// threads.
func BlockedThreads(stacks string) (all []string) {
	for _, t := range ledger.Threads(stacks) {
		if t.Blocked && len(t.Frames) > 0 && len(all) < maxBlocked {
			all = append(all, t.Name+" at "+t.Frames[0])
		}
	}
	return all
}

// StillBlocked returns the threads that were blocked at the same frame in both dumps.
func StillBlocked(first, second []string) []string {
	return slices.DeleteFunc(slices.Clone(first), func(s string) bool { return !slices.Contains(second, s) })
}

// inHandler appears in the stack of every Go client goroutine that is running the application's handler.
const inHandler = "pushConsumer).consumeInner("

// ConsumingThreads returns the stacks of the consuming threads, or the whole dump if it cannot identify any. The
// result is truncated to maxStackBytes.
func ConsumingThreads(stacks string) string {
	var out strings.Builder
	for _, t := range ledger.Threads(stacks) {
		if (strings.HasPrefix(t.Name, "ConsumeMessage") || strings.Contains(t.Stack, inHandler)) && out.Len() < maxStackBytes {
			out.WriteString(t.Stack + "\n\n")
		}
	}
	text := strings.TrimSpace(cmp.Or(out.String(), stacks))
	if len(text) > maxStackBytes {
		text = strings.ToValidUTF8(text[:maxStackBytes], "") + "…"
	}
	return text
}

// SetStacks records a consumer's thread dump. The stack of a thread in Frame comes first, so that truncation keeps it.
func (r *SelfReport) SetStacks(stacks, group string) {
	var typical string
	r.Blocked = BlockedThreads(stacks)
	if r.Frame, typical, r.Busy = ledger.HandlerFrame(stacks, group); r.Busy > 0 {
		stacks = typical + "\n\n" + strings.Replace(stacks, typical, "", 1)
	} else {
		r.Frame, r.Busy = strings.TrimSuffix("(*"+inHandler, "("), strings.Count(stacks, inHandler)
	}
	r.Stack = ConsumingThreads(stacks)
}
