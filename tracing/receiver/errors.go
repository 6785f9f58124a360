package receiver

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of a stack trace.
const (
	maxStackLines  = 2000 // that are read
	maxFrames      = 25   // that are kept, of the exception and of its root cause
	maxLineBytes   = 500
	maxStoredStack = 8 << 10
)

// A rawError is an error as it was reported.
type rawError struct {
	source, kind, message, stack, detail string
	call                                 string // the name of a span that has failed without an exception
	logged                               frame  // where it was logged, if known
	at                                   int64
}

func exceptionOf(a attributes, source, detail string, at int64) *rawError {
	return &rawError{source: source, detail: detail, at: at, kind: a.text("exception.type"), message: a.text("exception.message"),
		stack: a.text("exception.stacktrace")}
}

type frame struct{ function, file, line string }

func (f frame) place() string {
	return strings.TrimSuffix(f.file[strings.LastIndexAny(f.file, `/\`)+1:]+":"+f.line, ":")
}

// A thrown is one exception of a chain. Its frames are ordered from the innermost.
type thrown struct {
	kind, message string
	frames        []frame
}

var (
	causedBy    = regexp.MustCompile(`^Caused by: ([\w.$]+)(?:: (.*))?$`)
	goFrame     = regexp.MustCompile(`^\t(\S+\.go):(\d+)(?: \+0x\w+)?$`)
	pythonFrame = regexp.MustCompile(`^ +File "([^"]+)", line (\d+), in (\S+)$`)
	nodeFrame   = regexp.MustCompile(`^ +at (?:async )?(?:(\S+) \()?([^\s()]+):(\d+):\d+\)?$`)
)

// parseStack reads a stack trace of Java, Go, Python or Node.js. It returns the exception, followed by its causes.
func parseStack(text string) (chain []thrown, java bool) {
	chain, previous, n := []thrown{{}}, "", 0
	for line := range strings.Lines(text) {
		if n++; n > maxStackLines {
			break
		}
		line = strings.TrimRight(line[:min(len(line), maxLineBytes)], "\r\n")
		t := &chain[len(chain)-1]
		if rest, ok := strings.CutPrefix(line, "\tat "); ok {
			if function, place, ok := strings.Cut(rest, "("); ok && !strings.Contains(function, " ") {
				place, _, _ = strings.Cut(place, ")")
				file, number, _ := strings.Cut(place, ":")
				t.frames, java = append(t.frames, frame{function[strings.LastIndexByte(function, '/')+1:], file, number}), true
			}
		} else if m := causedBy.FindStringSubmatch(line); m != nil && java {
			chain = append(chain, thrown{kind: m[1], message: m[2]})
		} else if m := goFrame.FindStringSubmatch(line); m != nil && strings.HasSuffix(previous, ")") && strings.Contains(previous, "(") {
			t.frames = append(t.frames, frame{previous[:strings.LastIndexByte(previous, '(')], m[1], m[2]})
		} else if m := pythonFrame.FindStringSubmatch(line); m != nil {
			t.frames = slices.Insert(t.frames, 0, frame{m[3], m[1], m[2]})
		} else if m := nodeFrame.FindStringSubmatch(line); m != nil {
			t.frames = append(t.frames, frame{m[1], m[2], m[3]})
		}
		previous = line
	}
	return chain, java
}

// libraries lists the prefixes of functions that are not an application's own, and that call its handler or record its error.
var libraries = []string{"java.", "javax.", "jdk.", "sun.", "com.sun.", "kotlin.", "scala.", "org.apache.", "org.springframework.",
	"io.opentelemetry.", "io.micrometer.", "reactor.", "io.netty.", "com.alibaba.", "com.aliyun.", "com.google.", "org.aspectj.",
	"runtime.", "runtime/", "go.opentelemetry.io/", "github.com/apache/"}

func isLibrary(f frame) bool {
	return strings.Contains(f.function, "$$") || strings.HasPrefix(f.file, "node:") || strings.Contains(f.file, "/node_modules/") ||
		strings.Contains(f.file, "/site-packages/") || strings.Contains(f.file, "/lib/python") ||
		slices.ContainsFunc(libraries, func(prefix string) bool { return strings.HasPrefix(f.function, prefix) })
}

// ownFrame returns the innermost frame in the application's own code. In Java that is the code in the same top-level package as the
// handler, which also rules out the libraries that the handler calls.
func ownFrame(frames []frame, root string) frame {
	if i := slices.IndexFunc(frames, func(f frame) bool { return !isLibrary(f) && strings.HasPrefix(f.function, root) }); i >= 0 {
		return frames[i]
	}
	return frame{}
}

// rootPackage returns the first two names of the package of the outermost frame outside libraries, such as "com.example.".
func rootPackage(frames []frame) string {
	for _, f := range slices.Backward(frames) {
		if names := strings.Split(f.function, "."); !isLibrary(f) && len(names) > 2 { // the last two are the class and the method
			return strings.Join(names[:min(2, len(names)-2)], ".") + "."
		}
	}
	return ""
}

var (
	// variable matches the parts of a message that differ between occurrences: quoted texts, and words with a digit or an @.
	variable  = regexp.MustCompile(`"[^"]*"|'[^']*'|[\w.:/@-]*[\d@][\w.:/@-]*`)
	generated = regexp.MustCompile(`\$\d+|\.func\d+`) // the compiler's numbers for anonymous functions
)

// finish returns the error that is stored. Its ID lacks the service; see identify.
func (r *rawError) finish() trail.HandlerError {
	chain, java := parseStack(r.stack)
	root, frames := "", chain[0].frames
	if java {
		root = rootPackage(frames)
	}
	cause := chain[len(chain)-1]
	own := cmp.Or(ownFrame(cause.frames, root), ownFrame(frames, root), r.logged)
	e := trail.HandlerError{Source: r.source, Type: name(r.kind), Place: name(own.place()), AtMicros: r.at,
		Message: clean(r.message, maxTextBytes, '\n'), Detail: clean(r.detail, maxTextBytes, '\n')}
	var stack []string
	list := func(frames []frame) {
		for _, f := range frames[:min(len(frames), maxFrames)] {
			stack = append(stack, f.function+" ("+f.place()+")")
		}
	}
	if list(frames); len(chain) > 1 {
		stack = append(stack, "Caused by: "+cause.kind)
		list(cause.frames)
		e.Message += clean(strings.TrimSuffix("\nCaused by: "+cause.kind+": "+cause.message, ": "), maxTextBytes, '\n')
	}
	e.Stack = clean(strings.Join(stack, "\n"), maxStoredStack, '\n')
	// A Go error has no stack and often only a generic type, so errors are distinguished by their messages.
	text := ""
	if isGo := strings.HasSuffix(own.file, ".go"); own.file == "" || e.Type == "" || isGo {
		first, _, _ := strings.Cut(e.Message, "\n")
		if text = variable.ReplaceAllString(first, "_"); isGo || strings.HasPrefix(e.Type, "*") {
			e.Type = strings.TrimPrefix(e.Type, "*")
			if e.Type == "errors.errorString" || e.Type == "fmt.wrapError" || e.Type == "fmt.wrapErrors" {
				e.Type = ""
			}
		}
	}
	file, _, _ := strings.Cut(own.place(), ":")
	e.ID = fmt.Sprintf("%016x", hash(e.Type, cause.kind, generated.ReplaceAllString(own.function, ""), file, text, r.call))
	return e
}

// identify completes the ID of an error, once its service is known.
func identify(e trail.HandlerError, service string) trail.HandlerError {
	e.ID = fmt.Sprintf("%016x", hash(e.ID, service))
	return e
}
