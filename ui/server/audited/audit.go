package audited

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"strings"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// RequestIDKey is the context key of the request's ID.
type RequestIDKey struct{}

// RequestIDOf returns the ID under which a request is logged and audited.
func RequestIDOf(r *http.Request) string {
	id, _ := r.Context().Value(RequestIDKey{}).(string)
	return id
}

// A requestAudit collects the audit data of one request, and records it just before the response starts.
// The operation determines the kind and action, and the status determines the outcome, so a handler
// needs no code to be audited. It may add details and the values that it changed.
type requestAudit struct {
	http.ResponseWriter
	Log     sources.Audit // nil if nothing is recorded
	request *http.Request
	// Describe sets the kind, action and resource of a record from the operation, and reports whether that is a batch.
	Describe func(*audit.Record) (batch bool)

	User    string
	TokenID string           // of the API token that authenticated the user, if any
	record  audit.Record     // the fields that the handler added
	items   []audit.Record   // one for each entry of a batch; they replace record
	Problem *problem.Problem // the error response, if any
	Handled bool             // whether the request reached the router
	dryRun  bool
	done    bool // whether the request needs no further record
}

type requestAuditKey struct{}

// StartAudit returns the ResponseWriter and the request to use from now on. The caller must call finish on the former.
func StartAudit(w http.ResponseWriter, r *http.Request, log sources.Audit, describe func(*audit.Record) bool) (*requestAudit, *http.Request) {
	a := &requestAudit{ResponseWriter: w, request: r, Log: log, Describe: describe}
	return a, r.WithContext(context.WithValue(r.Context(), requestAuditKey{}, a))
}

// AuditOf returns the requestAudit of r. Only the request's own goroutine may use it.
func AuditOf(r *http.Request) *requestAudit {
	if a, ok := r.Context().Value(requestAuditKey{}).(*requestAudit); ok {
		return a
	}
	return &requestAudit{request: r}
}

// Unwrap gives http.ResponseController access to the connection.
func (a *requestAudit) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *requestAudit) WriteHeader(status int) {
	a.Finish(status)
	a.ResponseWriter.WriteHeader(status)
}

func (a *requestAudit) Write(b []byte) (int, error) {
	a.Finish(http.StatusOK)
	return a.ResponseWriter.Write(b)
}

// Values of RecordSignIn's method.
const (
	SignInPassword = "password" // the console's form
	SignInBasic    = "basic"    // HTTP Basic authentication
	SignInToken    = "token"
	SignInOIDC     = "oidc"
)

// RecordSignIn records an attempt to sign in, which succeeded if err is nil. user is the name that the client gave, and
// method is the authentication method. The text of err must not contain a secret.
//
// Identical attempts are aggregated, so it can be called for credentials that come with every request.
func RecordSignIn(r *http.Request, user, method string, err error) {
	a := AuditOf(r)
	if a.Log == nil || err == nil && r.URL.Path == "/metrics" { // scrapes would crowd out the other records
		return
	}
	record := a.Origin()
	record.Kind, record.Action, record.User, record.Outcome = audit.KindSignIn, "session.start", user, audit.OK
	record.Frequent = method == SignInBasic || method == SignInToken
	record.Detail("method", method)
	if err != nil {
		record.Deny(err.Error())
		a.done = true // the error response is not a second denial
	}
	a.Add(record)
}

// Add records r without the secrets of API tokens, which are easily given by mistake as a user name or as a token's ID.
func (a *requestAudit) Add(r audit.Record) {
	r.User, r.Resource, r.Reason = problem.HideTokens(r.User), problem.HideTokens(r.Resource), problem.HideTokens(r.Reason)
	for name, value := range r.Details {
		r.Details[name] = problem.HideTokens(value)
	}
	a.Log.Add(r)
}

// TokenDetail is the name of the detail that holds requestAudit.tokenID.
const TokenDetail = "withTokenId"

// Origin returns a record with the request's user, address and client.
func (a *requestAudit) Origin() audit.Record {
	r := a.request
	record := audit.Record{User: a.User, Via: audit.ViaAPI, Client: r.UserAgent(), RequestID: RequestIDOf(r)}
	if addr := sources.AddrOf(r); addr.IsValid() {
		record.Address = addr.String()
	}
	switch {
	case record.Client == api.CommandAgent:
		record.Via, record.Client = audit.ViaCLI, ""
	case strings.HasPrefix(record.Client, "Mozilla/"):
		record.Via = audit.ViaConsole
	}
	record.Detail(TokenDetail, a.TokenID)
	record.Detail("forwardedFor", strings.Join(r.Header.Values("X-Forwarded-For"), ", "))
	return record
}

// Decoded is called with a pointer to the request's decoded body. A body whose DryRun field is set changes nothing.
func (a *requestAudit) Decoded(body any) {
	if v := reflect.Indirect(reflect.ValueOf(body)); v.Kind() == reflect.Struct {
		field := v.FieldByName("DryRun")
		a.dryRun = field.Kind() == reflect.Bool && field.Bool()
	}
}

// AddDetails adds pairs of names and values to the request's record.
func (a *requestAudit) AddDetails(pairs ...any) {
	for i := 0; i+1 < len(pairs); i += 2 {
		a.record.Detail(fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1]))
	}
}

// Finish records the request, which has the given status. Only the first call has an effect.
func (a *requestAudit) Finish(status int) {
	if a.done || a.Log == nil {
		return
	}
	a.done = true
	base := a.Origin()
	batch := a.Describe(&base)
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		base.Deny(a.reason(status))
	case base.Kind == "" || a.dryRun || a.request.Method == http.MethodHead:
		return
	case !a.Handled && a.User == "": // anyone can send such requests, so they must not displace changes
		return
	case status < http.StatusBadRequest:
		base.Outcome = audit.OK
	case base.Kind != audit.KindChange: // nothing was revealed
		return
	case status >= http.StatusInternalServerError && a.Handled:
		base.Outcome, base.Reason = audit.Unknown, a.reason(status)
	default:
		base.Outcome, base.Reason = audit.Failed, a.reason(status)
	}
	if len(a.items) == 0 {
		base.Frequent = base.Kind == audit.KindExport || batch
		a.items = []audit.Record{a.record}
	}
	for i := range a.items {
		a.Add(completeRecord(base, &a.items[i]))
	}
}

// completeRecord returns base with the fields that a handler has set in part.
func completeRecord(base audit.Record, part *audit.Record) audit.Record {
	base.Action, base.Resource = cmp.Or(part.Action, base.Action), cmp.Or(part.Resource, base.Resource)
	if part.Outcome != "" {
		base.Outcome, base.Reason = part.Outcome, part.Reason
	}
	for _, kind := range []string{"group", "topic"} { // the path names no resource if the body does
		base.Resource = cmp.Or(base.Resource, audit.Resource(kind, part.Details[kind]))
	}
	base.Changes, base.Details = part.Changes, maps.Clone(base.Details)
	for name, value := range part.Details {
		if base.Resource != audit.Resource(name, value) {
			base.Detail(name, value)
		}
	}
	return base
}

// reason returns the text of the error response. It omits the detail of an invalid request, which may quote a secret or
// a message body.
func (a *requestAudit) reason(status int) string {
	switch p := a.Problem; {
	case p == nil:
		return http.StatusText(status)
	case status == http.StatusBadRequest || p.Detail == "":
		return p.Title
	default:
		return p.Error()
	}
}

// The functions in this file add the values before and after a change to its audit record. The values after it come
// from the request where possible, because this node's replica may not have applied the change yet.

// AuditRecord returns the part of the request's audit record that a handler can set: the action, resource, outcome,
// reason, details and changes.
func AuditRecord(r *http.Request) *audit.Record { return &AuditOf(r).record }

// AuditItem adds a separate audit record for one entry of a batch.
func AuditItem(r *http.Request, item audit.Record) {
	a := AuditOf(r)
	a.items = append(a.items, item)
}

// AuditFailure records that a part of a request has failed although its status is 200. An unknown outcome takes
// precedence over other failures.
func AuditFailure(r *audit.Record, unknown bool, reason string) {
	switch {
	case unknown && r.Outcome != audit.Unknown:
		r.Outcome, r.Reason = audit.Unknown, reason
	case r.Outcome == "":
		r.Outcome, r.Reason = audit.Failed, reason
	}
}
