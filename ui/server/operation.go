package server

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// A Section is a set of operations on one subject: a tag in the OpenAPI document and a heading in docs/api.md.
type Section struct {
	Title      string
	Operations []Operation
}

// An Operation is one row of the API's table. The zero value of each column grants nothing.
type Operation struct {
	ID   string
	Path string // below apiPrefix, with :name for a parameter
	Handler
	needs   permission
	teams   teamAccess
	masking masked.MaskingClass
	audit   auditAction
	Summary string
}

// A teamAccess determines whether team users may call an operation.
type teamAccess bool

const (
	clusterOnly teamAccess = false
	forTeams    teamAccess = true // with sources that are restricted to the user's topics and consumer groups
)

// An auditAction describes how the requests of an operation are recorded. Denials always are.
type auditAction struct {
	kind, action string
	batch        bool // each change is a separate item, and a request without items has changed nothing
	onlyCommand  bool // only the requests of the contrail command are recorded
}

var onlyDenials = auditAction{kind: audit.KindDenial}

func asChange(action string) auditAction { return auditAction{kind: audit.KindChange, action: action} }
func asRead(action string) auditAction   { return auditAction{kind: audit.KindRead, action: action} }
func asExport(action string) auditAction { return auditAction{kind: audit.KindExport, action: action} }

func asBatch(action string) auditAction {
	return auditAction{kind: audit.KindChange, action: action, batch: true}
}

// asCommandExport is for a list from which the contrail command builds a file.
func asCommandExport(action string) auditAction {
	return auditAction{kind: audit.KindExport, action: action, onlyCommand: true}
}

// check returns an error if the row is incomplete or contradicts itself.
func (op *Operation) check() error {
	inPath, hasSubject := 0, op.needs.subject == ""
	for _, p := range op.Parameters {
		if p.InPath && strings.Contains(op.Path+"/", "/:"+p.Name+"/") {
			inPath, hasSubject = inPath+1, hasSubject || p.resource == op.needs.subject
		}
	}
	var fault string
	switch {
	case op.run == nil || op.needs.users == nobody || op.audit.kind == "":
		fault = "must declare a handler, a permission and an audit action"
	case inPath != strings.Count(op.Path, ":") || !hasSubject:
		fault = "has a path that does not match its input type or its permission"
	case op.audit.kind == audit.KindChange && !op.needs.changes:
		fault = "makes a change, but its permission is not one for changes"
	case op.MediaType == call.MediaFile && op.audit.action == "":
		fault = "is a download, and must be audited"
	case op.masking == masked.Unmasked && op.needs.superTo == "":
		fault = "is unmasked, and must need a super user"
	default:
		return nil
	}
	return fmt.Errorf("console: operation %s %s", op.ID, fault)
}

// A Handler is an operation's function with what its signature implies. In each signature, P is a struct of
// [Parameter] fields, B is the request body and O is the response.
type Handler struct {
	Method, MediaType string
	Parameters        []Parameter
	Request, Response reflect.Type // nil if there is none
	Job               bool         // whether a client can ask for a stream of api.JobLine instead of Response
	maxBody           int64
	run               func(c *call.Call, maxBody int64) error
}

// upTo changes the limit on the size of the request body. With 0, the body is ignored.
func (h Handler) upTo(bytes int64) Handler {
	h.maxBody = bytes
	return h
}

func newHandler[P, B, O any](mediaType string, respond func(*call.Call, *P, *B) error) Handler {
	h := Handler{Method: http.MethodGet, MediaType: mediaType, Parameters: parametersOf(reflect.TypeFor[P]()),
		Response: reflect.TypeFor[O](), maxBody: maxRequestBytes}
	if t := reflect.TypeFor[B](); t != reflect.TypeFor[call.None]() {
		h.Method, h.Request = http.MethodPost, t
	}
	h.run = func(c *call.Call, maxBody int64) error {
		in, body := new(P), new(B)
		if h.Request != nil && maxBody > 0 {
			if err := jsonBody(c.Echo, maxBody, body); err != nil {
				return err
			}
		}
		if err := bind(c.Echo, h.Parameters, in); err != nil {
			return err
		}
		return respond(c, in, body)
	}
	return h
}

func getJSON[P, O any](f func(*call.Call, *P) (*O, error)) Handler {
	return postJSON(func(c *call.Call, in *P, _ *call.None) (*O, error) { return f(c, in) })
}

func postJSON[P, B, O any](f func(*call.Call, *P, *B) (*O, error)) Handler {
	return newHandler[P, B, O](call.MediaJSON, func(c *call.Call, in *P, body *B) error {
		text, err := c.EncodeResult(f(c, in, body))
		if err != nil {
			return err
		}
		return call.WriteJSON(c.Echo, text)
	})
}

// getShared is like getJSON for the expensive parts of pages; see call.Call.Share.
func getShared[P, O any](f func(*call.Call, *P) (*O, error)) Handler {
	return newHandler[P, call.None, O](call.MediaJSON, func(c *call.Call, in *P, _ *call.None) error {
		text, err := c.Share(func() ([]byte, error) { return c.EncodeResult(f(c, in)) })
		if err != nil {
			return err
		}
		return call.WriteJSON(c.Echo, text)
	})
}

// getJob and postJob wrap a handler that calls AcquireJob. The handler may be called twice for one request.
func getJob[P, O any](f func(*call.Call, *P) (*O, error)) Handler {
	return postJob(func(c *call.Call, in *P, _ *call.None) (*O, error) { return f(c, in) })
}

func postJob[P, B, O any](f func(*call.Call, *P, *B) (*O, error)) Handler {
	h := newHandler[P, B, O](call.MediaJSON, func(c *call.Call, in *P, body *B) error {
		return c.RespondToJob(func() ([]byte, error) { return c.EncodeResult(f(c, in, body)) })
	})
	h.Job = true
	return h
}

// getFileJob and postFileJob are like getJob and postJob, but for a download, which always runs as a job.
func getFileJob[P any](f func(*call.Call, *P, *call.Download) error) Handler {
	return postFileJob(func(c *call.Call, in *P, _ *call.None, file *call.Download) error { return f(c, in, file) })
}

func postFileJob[P, B any](f func(*call.Call, *P, *B, *call.Download) error) Handler {
	return postFile(func(c *call.Call, in *P, body *B, file *call.Download) error {
		return c.RunExportJob(func() error { return f(c, in, body, file) })
	})
}

func getFile[P any](f func(*call.Call, *P, *call.Download) error) Handler {
	return postFile(func(c *call.Call, in *P, _ *call.None, file *call.Download) error { return f(c, in, file) })
}

func postFile[P, B any](f func(*call.Call, *P, *B, *call.Download) error) Handler {
	return newHandler[P, B, string](call.MediaFile, func(c *call.Call, in *P, body *B) error {
		file := call.NewDownload(c)
		if err := f(c, in, body, file); err != nil {
			return c.ExplainStop(err)
		}
		return file.Flush()
	})
}

func getLines[P, O any](f func(*call.Call, *P, *call.Stream[O]) error) Handler {
	return getStream(call.MediaLines, f)
}
func getEvents[P, O any](f func(*call.Call, *P, *call.Stream[O]) error) Handler {
	return getStream(call.MediaEvents, f)
}

func getStream[P, O any](mediaType string, f func(*call.Call, *P, *call.Stream[O]) error) Handler {
	return newHandler[P, call.None, O](mediaType, func(c *call.Call, in *P, _ *call.None) error { return f(c, in, call.NewStream[O](c, mediaType)) })
}

// redirect is for a function that returns the URL to which the browser goes next.
func redirect[P any](f func(*call.Call, *P) (string, error)) Handler {
	return newHandler[P, call.None, call.None]("", func(c *call.Call, in *P, _ *call.None) error {
		to, err := f(c, in)
		if err != nil {
			return err
		}
		return c.Echo.Redirect(http.StatusFound, to)
	})
}

const maxRequestBytes = 256 << 10 // enough to reset the offsets of 1000 queues
