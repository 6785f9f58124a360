package migrate

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
)

// A note is a statement from the catalog. As an error, it is the reason why a step cannot go on.
type note struct {
	Level  string            `json:"level"`
	Code   string            `json:"code"`
	Values map[string]string `json:"values,omitempty"`
}

// newNote takes pairs of a name and a value. The catalog expects durations and times in microseconds.
func newNote(level, code string, pairs []any) note {
	n := note{level, code, map[string]string{}}
	for pair := range slices.Chunk(pairs, 2) {
		value := pair[1]
		if d, ok := value.(time.Duration); ok {
			value = d.Microseconds()
		}
		n.Values[pair[0].(string)] = fmt.Sprint(value)
	}
	return n
}

func info(code string, values ...any) note    { return newNote(inspect.NoteInfo, code, values) }
func warning(code string, values ...any) note { return newNote(inspect.NoteWarning, code, values) }
func blocker(code string, values ...any) note { return newNote(inspect.NoteBlocker, code, values) }

// Error is for the rare note that becomes the cause in another statement.
func (n note) Error() string {
	text := n.Code
	for _, name := range names(n.Values) {
		text += fmt.Sprintf(", %s: %s", name, n.Values[name])
	}
	return text
}

func (n note) blocks() bool { return n.Level == inspect.NoteBlocker }

// public returns the note without its text, which the API renders.
func (n note) public() inspect.MigrationNote {
	out := inspect.MigrationNote{Level: n.Level, Code: n.Code, Values: map[string]string{}}
	maps.Copy(out.Values, n.Values)
	return out
}

// appendNew appends the notes that all does not have yet.
func appendNew(all []inspect.MigrationNote, notes ...note) []inspect.MigrationNote {
	for _, n := range notes {
		if !slices.ContainsFunc(all, func(o inspect.MigrationNote) bool { return o.Code == n.Code && maps.Equal(o.Values, n.Values) }) {
			all = append(all, n.public())
		}
	}
	return all
}

// noteOf converts an error to a note.
func noteOf(err error) note {
	if n, ok := errors.AsType[note](err); ok {
		return n
	}
	// Version 4 has no response code for a failed authentication, and only names the exception.
	if rejected(err, service.CodeNoPermission) || strings.Contains(err.Error(), "AclException") {
		return blocker("denied", "error", err.Error())
	}
	return blocker("failed", "error", err.Error())
}

// down reports whether err means that a server is not running, as opposed to rejecting a request.
func down(err error) bool {
	n, _ := errors.AsType[note](err)
	return n.Code == "unreachable" || n.Code == "no-master"
}

// list joins the first few names, and counts the others.
func list(all []string) string {
	const most = 8
	if len(all) > most {
		return fmt.Sprintf("%s (+%d)", strings.Join(all[:most], ", "), len(all)-most)
	}
	return strings.Join(all, ", ")
}
