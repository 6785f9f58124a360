package receiver

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of a stack trace that is stored.
const (
	maxFrames      = 25 // of each exception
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

// A fingerprint identifies the occurrences of one error.
type fingerprint struct {
	path uint64 // a hash of the root cause's type, and of the application's frames
	text string // the root cause's message without its values
	// located means that the frames show where the error arose. Those of a Go error show only where it was recorded.
	located bool
}

// id returns the error's ID without its service; see identify.
func (f fingerprint) id() string { return fmt.Sprintf("%016x", hash(fmt.Sprint(f.path), f.text)) }

// genericGoTypes are the types of errors.New and fmt.Errorf.
var genericGoTypes = []string{"errors.errorString", "fmt.wrapError", "fmt.wrapErrors"}

// finish returns the error that is stored, without its ID.
func (r *rawError) finish() (trail.HandlerError, fingerprint) {
	chain, java := parseStack(withoutMessage(r.stack, r.message))
	chain[0].kind, chain[0].message = strings.TrimPrefix(r.kind, "*"), r.message
	if slices.Contains(genericGoTypes, chain[0].kind) {
		chain[0].kind = ""
	}
	top, cause := chain[0], chain[len(chain)-1]
	own, origin := failingLine(chain, java)
	own = cmp.Or(own, r.logged)
	e := trail.HandlerError{Source: r.source, Type: name(top.kind), Place: name(own.place()), AtMicros: r.at,
		Message: clean(r.message, maxTextBytes, '\n'), Detail: clean(r.detail, maxTextBytes, '\n')}
	// The root cause's type is parsed from the message and is never masked, so the application's own text must not pass for one.
	e.Message = strings.ReplaceAll(e.Message, trail.CausedBy, "\ncaused by: ")
	if len(chain) > 1 {
		e.Message += clean(strings.TrimSuffix(trail.CausedBy+cause.kind+": "+cause.message, ": "), maxTextBytes, '\n')
	}
	e.Stack = clean(storedStack(chain, origin), maxStoredStack, '\n')
	return e, r.fingerprint(chain, origin)
}

var (
	generated    = regexp.MustCompile(`\.func\d+`) // the Go compiler's numbers for anonymous functions
	basicJava    = regexp.MustCompile(`^java\.(?:lang\.[A-Z]|util\.|math\.|time\.)`)
	parseFailure = regexp.MustCompile(`Parse|NumberFormat|JsonEOF|JSONDecode`)
)

// describesInput reports whether an exception's message only describes a bad input value, and can be left out of the fingerprint.
// That is true of exceptions from parsers and from Java's core classes.
func (t *thrown) describesInput() bool {
	fromJava := strings.HasPrefix(t.kind, "java.") && len(t.frames) > 0 && basicJava.MatchString(t.frames[0].function)
	return fromJava || parseFailure.MatchString(t.kind)
}

// fingerprint includes line numbers, because two checks in one method differ in nothing else. A release that moves those lines
// therefore starts a new group. origin is the index of the exception that has the failing line.
func (r *rawError) fingerprint(chain []thrown, origin int) (f fingerprint) {
	steps, message := []string{r.call, r.logged.function, r.logged.file, chain[len(chain)-1].kind}, ""
	for _, t := range chain[origin:] {
		message = cmp.Or(t.message, message)
	}
	for _, at := range callPath(chain) {
		step := at.function + " " + at.place()
		switch {
		case isLibrary(at):
			continue
		case at.isGo():
			step = generated.ReplaceAllString(at.function, "")
		default:
			f.located = true
		}
		if !slices.Contains(steps, step) { // the depth of a recursion does not matter
			steps = append(steps, step)
		}
	}
	if f.located { // the stack is more precise than the place of the logger's call
		steps = steps[3:]
	}
	f.path = hash(steps...)
	if !f.located || !chain[len(chain)-1].describesInput() {
		f.text = wording(message, f.located)
	}
	return f
}

// identify completes the ID of an error, once its service is known.
func identify(e trail.HandlerError, service string) trail.HandlerError {
	e.ID = fmt.Sprintf("%016x", hash(e.ID, service))
	return e
}
