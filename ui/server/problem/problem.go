package problem

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/definition"
	"github.com/contrailmq/contrail/ui/server/notrail"
)

// Problem is an error that carries its HTTP response. Cause goes only to the log, except for its field errors.
type Problem struct {
	Status              int
	Title, Detail, Next string
	Cause               error
	Choice              *api.Choice
}

func (p *Problem) Error() string { return p.Title + ": " + p.Detail }

func (p *Problem) Unwrap() error { return p.Cause }

func NotFound(title, value string) *Problem {
	return &Problem{Status: http.StatusNotFound, Title: title, Detail: fmt.Sprintf("%q", Clip(value)),
		Next: "check the name"}
}

// OneOf describes a list of valid values for BadParam.
func OneOf(values ...string) string { return "one of " + strings.Join(values, ", ") }

// BadParam returns the error for an invalid value. expected describes the valid ones.
func BadParam(name, value, expected string) *Problem {
	return &Problem{Status: http.StatusBadRequest, Title: "invalid " + name,
		Detail: fmt.Sprintf("%s %q: expected %s", name, Clip(value), expected), Next: "correct " + name,
		Cause: parse.Invalid(name, "expected %s", expected)}
}

// InField attributes a problem to a field of the request's body. It returns nil if err is nil.
func InField(field string, err error) error {
	p, ok := errors.AsType[*Problem](err)
	switch {
	case !ok:
		return err
	case len(parse.FieldErrors(p.Cause)) == 1: // a form shows it beside the field, whose label is not the API's name
		return parse.InFieldAs(field, parse.FieldErrors(p.Cause)[0].Detail, err)
	case p.Status == http.StatusNotFound:
		return parse.InFieldAs(field, p.Error(), err)
	}
	return parse.InFieldAs(field, p.Detail, err)
}

// UnreadableFile returns the problem for a user's table that cannot be read. If it is ambiguous, the problem has the options.
func UnreadableFile(title, next string, err error) *Problem {
	p := &Problem{Status: http.StatusBadRequest, Title: title, Detail: err.Error(), Next: next}
	if e, ok := errors.AsType[*definition.ChoiceError](err); ok {
		p.Choice, p.Next = &e.Choice, "repeat the request with the field "+e.Field
	}
	return p
}

func CauseText(err error) string {
	if err == nil {
		return ""
	}
	return Clip(err.Error())
}

// ProblemOf converts any error to a problem. An unexpected error reveals no details to the client.
func ProblemOf(err error) *Problem {
	var p *Problem
	var h *echo.HTTPError
	var invalid *manage.InvalidError
	var state *manage.StateError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &invalid):
		return BadParam(invalid.Field, invalid.Value, invalid.Expected)
	case errors.As(err, &state):
		p = &Problem{Status: http.StatusConflict, Title: state.Title, Detail: HideTokens(state.Detail), Next: state.Next}
		if state.Missing {
			p.Status = http.StatusNotFound
		}
		return p
	case errors.Is(err, context.DeadlineExceeded):
		return &Problem{Status: http.StatusGatewayTimeout, Title: "the request timed out",
			Detail: fmt.Sprintf("no result within %v", api.RequestTimeout), Next: "use a shorter time range or a lower limit",
			Cause: err}
	case errors.As(err, &h):
		return &Problem{Status: h.Code, Title: http.StatusText(h.Code), Next: "check the URL", Cause: err}
	}
	return &Problem{Status: http.StatusInternalServerError, Title: "internal error",
		Detail: "the node's log has the cause under this request ID", Next: "try again", Cause: err}
}

func ReadOnlyError(reason string) error {
	return &Problem{Status: http.StatusForbidden, Title: "this console is read-only", Detail: reason,
		Next: "use the command line, or check console.actions and console.allowChanges; at a standby site, use the primary"}
}

// ChangedGroups returns the broker groups that a change affected, or converts its error to a problem.
func ChangedGroups(groups []string, err error) (*api.Changed, error) {
	if err != nil {
		return nil, ChangeProblem(err)
	}
	return &api.Changed{Groups: groups}, nil
}

// ChangeProblem converts the error of a change to a problem.
func ChangeProblem(err error) error {
	var rejected interface{ ResponseCode() int }
	if errors.As(err, &rejected) {
		status := http.StatusConflict
		if rejected.ResponseCode() == ResponseInvalid {
			status = http.StatusBadRequest
		}
		return &Problem{Status: status, Title: "the change was rejected", Detail: Clip(err.Error()),
			Next: "correct the request, or try again"}
	}
	return &Problem{Status: http.StatusBadGateway, Title: "the outcome is unknown", Detail: Clip(err.Error()),
		Next: "try again; completed steps are not repeated", Cause: err}
}

const (
	ResponseUnavailable  = 14 // ResponseCode.SERVICE_NOT_AVAILABLE
	ResponseGroupMissing = 26 // ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST
	ResponseInvalid      = 29 // ResponseCode.INVALID_PARAMETER
)

// BrokerFailed returns err if it is a problem already, and otherwise a 502 problem with the given title.
func BrokerFailed(title string, err error) error {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	return &Problem{Status: 502, Title: title, Detail: Clip(trail.ErrorText(err)), Next: "try again",
		Cause: err}
}

// Clip truncates user-supplied text for a log or a response, makes it valid UTF-8, and hides API
// tokens that were given by mistake. The log handler escapes control characters.
func Clip(text string) string {
	text = HideTokens(text)
	if len(text) > MaxLoggedBytes {
		return strings.ToValidUTF8(text[:MaxLoggedBytes], "") + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// AnswerOf classifies a query that returned n rows. An empty result means "nothing" only if proof
// shows that the trail is complete.
func AnswerOf(n int, proof trail.Proof, err error) (trail.Answer, string) {
	switch {
	case errors.Is(err, notrail.ErrNoTrail):
		return trail.NotRecorded, notrail.NoTrailText
	case err != nil:
		return trail.Failed, Clip(trail.ErrorText(err))
	case n == 0:
		return proof.Absence()
	}
	return trail.Found, ""
}

func NothingSaved(detail, next string) error {
	return &Problem{Status: http.StatusConflict, Title: "nothing was saved", Detail: detail, Next: next}
}

// MaxLoggedBytes limits the user-supplied text in one log field or error.
const MaxLoggedBytes = 256
