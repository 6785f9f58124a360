package ledger

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// libraryFrames are the prefixes of stack frames that are not the application's own code.
var libraryFrames = []string{"java.", "javax.", "jdk.", "sun.", "org.apache.rocketmq."}

// A Thread is one thread or goroutine of a consumer's thread dump.
type Thread struct {
	Name    string
	Blocked bool     // it is waiting for a lock
	Frames  []string // the innermost first; those of a goroutine alternate with their file names
	Stack   string   // its part of the dump
}

// Threads parses a thread dump, which covers the client's whole process. The Java client writes a line with the thread's
// name and "TID: 7 STATE: BLOCKED", then the name and one frame per line. The Go client uses the format of a panic.
func Threads(dump string) (all []Thread) {
	for stack := range strings.SplitSeq(dump, "\n\n") {
		t := Thread{Stack: strings.TrimSpace(stack)}
		header, frames, _ := strings.Cut(t.Stack, "\n")
		name, state, java := strings.Cut(header, "TID:")
		if !java {
			name, state, _ = strings.Cut(header, "[")
		}
		t.Name, t.Blocked = strings.TrimSpace(name), waitsForLock.MatchString(state)
		for line := range strings.Lines(frames) {
			t.Frames = append(t.Frames, strings.TrimSpace(strings.TrimPrefix(line, t.Name)))
		}
		all = append(all, t)
	}
	return all
}

var waitsForLock = regexp.MustCompile(`STATE: BLOCKED|^sync\.(RW)?Mutex\.R?Lock`)

// HandlerFrame returns the place in the application where most of a group's consuming threads are, one such
// thread's stack and their number. stacks is the thread dump of a Java client. Clients before 4.9.3 do not put the group into
// their threads' names.
func HandlerFrame(stacks, group string) (frame, stack string, threads int) {
	counts := map[string]int{}
	for _, t := range Threads(stacks) {
		number, ok := strings.CutPrefix(t.Name, "ConsumeMessageThread_"+group+"_")
		if !ok || strings.Trim(number, "0123456789") != "" {
			continue
		}
		for _, line := range t.Frames {
			// A frame may start with its class loader and module, as in java.base@21/java.lang.Thread.sleep(Native Method).
			if method, _, _ := strings.Cut(line, "("); !strings.Contains(method, "$$Lambda") {
				line = line[strings.LastIndex(method, "/")+1:]
			}
			if line == "" || slices.ContainsFunc(libraryFrames, func(prefix string) bool { return strings.HasPrefix(line, prefix) }) {
				continue
			}
			line = strings.Clone(line[:min(len(line), maxReason)])
			counts[line]++
			if counts[line] > threads {
				frame, stack, threads = line, t.Stack, counts[line]
			}
			break
		}
	}
	return frame, stack, threads
}

// NetworkOf returns the /16 (IPv4) or /48 (IPv6) network of an address with a port, or "" if it is not one.
func NetworkOf(addr string) string {
	ap, err := netip.ParseAddrPort(addr)
	if err != nil {
		return ""
	}
	ip, bits := ap.Addr().Unmap(), 16
	if ip.Is6() {
		bits = 48
	}
	network, _ := ip.Prefix(bits)
	return network.String()
}
