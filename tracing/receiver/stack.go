package receiver

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of a stack trace that is read.
const (
	maxStackLines = 2000
	maxLineBytes  = 500
	maxChain      = 32 // exceptions; the outermost and the innermost are kept
)

type frame struct{ function, file, line string }

func (f frame) place() string {
	return strings.TrimSuffix(f.file[strings.LastIndexAny(f.file, `/\`)+1:]+":"+f.line, ":")
}

// String returns the frame as a line of a stored stack. A library's file keeps the part of its path that identifies the library.
func (f frame) String() string {
	if path := trail.LibraryPath(f.file); path != "" {
		return f.function + " (" + path + ":" + f.line + ")"
	}
	return f.function + " (" + f.place() + ")"
}

func (f frame) isGo() bool { return strings.HasSuffix(f.file, ".go") }

// A thrown is one exception of a chain. Its frames are ordered from the innermost.
type thrown struct {
	kind, message string
	frames        []frame
	shared        int // the number of outer frames that Java has omitted, because the enclosing exception has them too
}

var (
	causedBy    = regexp.MustCompile(`^(?:Caused by| +\[cause\]): ([\w.$]+)(?:: (.*))?$`) // Java or Node.js
	moreFrames  = regexp.MustCompile(`^\t\.\.\. (\d+) (?:more|common frames omitted)`)
	goFrame     = regexp.MustCompile(`^\t(\S+\.go):(\d+)(?: \+0x\w+)?$`)
	pythonFrame = regexp.MustCompile(`^ +File "([^"]+)", line (\d+), in (\S+)$`)
	pythonError = regexp.MustCompile(`^([\w.]+)(?:: (.*))?$`)
	nodeFrame   = regexp.MustCompile(`^ +at (?:async )?(?:(\S+) \()?([^\s()]+):(\d+):\d+\)?(?: \{)?$`)
)

// The lines of a Python traceback that separate an exception from the next one.
const (
	pythonCause   = "The above exception was the direct cause"
	pythonContext = "During handling of the above exception"
)

// withoutMessage removes an exception's own message from the start of its Java stack trace. The message may quote the stack trace of
// another service, whose frames and causes are not this exception's.
func withoutMessage(stack, message string) string {
	head, rest, found := strings.Cut(stack, ": "+message)
	if found && message != "" && !strings.Contains(head, "\n") && strings.HasPrefix(strings.TrimLeft(rest, "\r\n"), "\tat ") {
		return head + rest
	}
	return stack
}

// parseStack reads a stack trace of Java, Go, Python or Node.js. It returns the exception, followed by its causes.
func parseStack(text string) (chain []thrown, java bool) {
	if before, member, ok := strings.Cut(text, pythonGroup); ok { // the first member of the group counts as its cause
		member, _, _ = strings.Cut(member, "+---")
		chain, _ = parseLines(groupMargin.ReplaceAllString(before, ""))
		causes, _ := parseLines(groupMargin.ReplaceAllString(member, ""))
		return append(chain, causes...), false
	}
	return parseLines(text)
}

// pythonGroup precedes the first member of an ExceptionGroup, whose lines have a margin.
const pythonGroup = "+-+---------------- 1 ----------------"

var groupMargin = regexp.MustCompile(`(?m)^ *\| `)

func parseLines(text string) (chain []thrown, java bool) {
	chain, previous, python, n := []thrown{{}}, "", false, 0
	// In Python: whether the current exception arose while the previous one was handled, and the source of its innermost frame.
	whileHandling, statement := false, ""
	for line := range strings.Lines(text) {
		n++
		if n > maxStackLines {
			break
		}
		line = strings.TrimRight(line[:min(len(line), maxLineBytes)], "\r\n")
		t := &chain[len(chain)-1]
		if rest, ok := strings.CutPrefix(line, "\tat "); ok {
			if function, place, ok := strings.Cut(rest, "("); ok && !strings.Contains(function, " ") {
				place, _, _ = strings.Cut(place, ")")
				file, number, _ := strings.Cut(place, ":")
				t.frames, java = append(t.frames, frame{javaFunction(function), file, number}), true
			}
		} else if m := causedBy.FindStringSubmatch(line); m != nil && (java || len(t.frames) > 0) {
			chain = slices.Delete(chain, 1, max(1, len(chain)+2-maxChain))
			chain = append(chain, thrown{kind: m[1], message: m[2]})
		} else if m := moreFrames.FindStringSubmatch(line); m != nil {
			t.shared, _ = strconv.Atoi(m[1]) // an absurd number counts as all frames
		} else if java && len(chain) > 1 && len(t.frames) == 0 && t.message == "" && !strings.HasPrefix(line, "\t") {
			t.message = strings.TrimSpace(line) // MyBatis starts its messages with a line break
		} else if m := goFrame.FindStringSubmatch(line); m != nil && strings.HasSuffix(previous, ")") && strings.Contains(previous, "(") {
			t.frames = append(t.frames, frame{previous[:strings.LastIndexByte(previous, '(')], m[1], m[2]})
		} else if m := pythonFrame.FindStringSubmatch(line); m != nil {
			t.frames, python = slices.Insert(t.frames, 0, frame{m[3], m[1], m[2]}), true
			statement = ""
		} else if python && pythonFrame.MatchString(previous) && strings.HasPrefix(line, " ") {
			statement = strings.TrimSpace(line)
		} else if m := nodeFrame.FindStringSubmatch(line); m != nil {
			t.frames = append(t.frames, frame{m[1], m[2], m[3]})
		} else if m := pythonError.FindStringSubmatch(line); m != nil && python && t.kind == "" {
			t.kind, t.message = m[1], m[2]
			if whileHandling && !wraps(t, &chain[len(chain)-2], statement) {
				chain = chain[len(chain)-1:]
			}
		} else if python && (strings.HasPrefix(line, pythonCause) || strings.HasPrefix(line, pythonContext)) {
			chain, whileHandling = append(chain, thrown{}), strings.HasPrefix(line, pythonContext)
		}
		previous = line
	}
	if python { // it prints the root cause first
		slices.Reverse(chain)
	}
	return chain, java
}

// wraps reports whether a Python exception is a wrapper of the one during whose handling it arose. Otherwise the application's except block
// has a bug of its own. statement is the source line that has raised it, if that is known.
func wraps(t, handled *thrown, statement string) bool {
	if len(t.frames) == 0 || len(handled.frames) == 0 {
		return true
	}
	raiser, catcher := t.frames[0], handled.frames[len(handled.frames)-1]
	inExceptBlock := raiser.function == catcher.function && raiser.file == catcher.file
	return isLibrary(catcher) || inExceptBlock && (statement == "" || strings.HasPrefix(statement, "raise"))
}

// javaFunction removes the module and the class loader from a method's name.
func javaFunction(name string) string {
	if generated := strings.Index(name, "$$"); generated >= 0 { // the name of a hidden class has a slash too
		name = name[:generated+len("$$")]
	}
	return name[strings.LastIndexByte(name, '/')+1:]
}

func isLibrary(f frame) bool { return trail.IsLibraryFrame(f.function, f.file) }
