package remoting

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/audit"
)

// AuditOptions connects a Server to the audit log. With the zero value, nothing is recorded.
//
// A request is recorded by the replica that executes it, so relaying does not record it twice. A denial is recorded by
// the replica that the client is connected to.
type AuditOptions struct {
	Record func(audit.Record)
	// IsOwn reports whether a pass from OwnIdentity is valid. It is required if Record is set.
	IsOwn func(pass string) bool
	// Serve handles requests from other nodes for the audit log. If it is nil, they are rejected.
	Serve func(body []byte) ([]byte, *service.Error)
}

// passField marks a request that a node has sent on its own or its console's behalf.
const passField = "_ctrlPass"

// OwnIdentity is the wire.Identity of a node. It exempts the node's requests from the audit log, in which its console
// records each action once, with the user's address. The node's signature cannot do that, because there is none if
// access control is off.
type OwnIdentity struct {
	Signer wire.Identity // nil if access control is off
	Pass   func() string // returns a value that only a node of the cluster can produce
}

// Sign implements wire.Identity.
func (o OwnIdentity) Sign(code int32, fields []wire.Field, body []byte) (added []wire.Field) {
	if auditedRequests[code] != nil {
		added = []wire.Field{{Name: []byte(passField), Value: []byte(o.Pass())}}
	}
	if o.Signer == nil {
		return added
	}
	return append(added, o.Signer.Sign(code, slices.Concat(fields, added), body)...)
}

// An auditedRequest describes how one request code is recorded.
type auditedRequest struct {
	kind, action string
	// subjects returns what the request applies to, with one record for each. It returns none if this request is exempt.
	subjects func(c *conn, f *wire.Frame) []auditSubject
	fields   string // the header fields that are recorded, separated by spaces
}

// An auditSubject is one resource of a request.
type auditSubject struct {
	action   string // replaces the request's, if it is not empty
	resource string
	details  audit.Values // an empty value removes the request's detail of that name
	changes  []audit.Change
	// state, if set, returns the resource's current values. It is called before and after the request.
	state func() audit.Values
	// respond, if set, completes the record from the body of a successful response.
	respond func(r *audit.Record, body []byte)
	inList  bool // the request has a list of resources, and stops at the first error
	before  audit.Values
}

// auditRecord returns a record with the user and address of request f, which another replica may have relayed.
func (c *conn) auditRecord(f *wire.Frame) audit.Record {
	r := c.rpc.AuditRecord(f)
	r.Address = c.origin.Addr.Addr().Unmap().String()
	if c.user != nil {
		r.User = c.user.Name
	}
	return r
}

// auditBrowse records a pull of service.ToolsGroup.
func (c *conn) auditBrowse(f *wire.Frame, topic string) {
	if record := c.s.opts.Audit.Record; record != nil {
		r := c.auditRecord(f)
		r.Kind, r.Action, r.Resource, r.Outcome = audit.KindRead, "message.browse", audit.Resource("topic", topic), audit.OK
		record(r)
	}
}

// watch arranges for request f to be recorded when call is responded to.
func (c *conn) watch(a *auditedRequest, call *rpc.Call, f *wire.Frame) {
	o := &c.s.opts.Audit
	if o.Record == nil || c.user == nil && f.Get(passField) != nil && o.IsOwn(f.String(passField)) {
		return
	}
	subjects := a.subjects(c, f)
	for i := range subjects {
		if s := &subjects[i]; s.state != nil {
			s.before = s.state()
		}
	}
	common := c.auditRecord(f)
	common.Kind, common.Action, common.Frequent = a.kind, a.action, a.kind == audit.KindExport
	details := audit.Values{"brokerGroup": c.s.opts.Broker}
	for name := range strings.FieldsSeq(a.fields) {
		details[name] = f.String(name)
	}
	if c.user == nil {
		details["claimedUser"] = f.String("by")
	}
	c.subjects = subjects
	call.Observe = func(code int, remark string, body []byte, fields []rpc.Field) {
		if hasField(fields, notLedField) { // the relaying replica repeats the request
			return
		}
		for i := range subjects {
			if r, ok := subjects[i].record(common, details, code, remark, body); ok {
				o.Record(r)
			}
		}
	}
}

// record completes r for this subject from the response. It returns false for a read that returned nothing.
func (s *auditSubject) record(r audit.Record, details audit.Values, code int, remark string, body []byte) (audit.Record, bool) {
	r.Action = cmp.Or(s.action, r.Action)
	r.Resource, r.Outcome, r.Changes = s.resource, audit.OK, s.changes
	r.Details = maps.Clone(details)
	maps.Copy(r.Details, s.details)
	if s.state != nil {
		r.Changes = audit.Diff(s.before, s.state())
		r.Frequent = len(r.Changes) == 0 // scripts send the same settings again and again
		if subject, ok := strings.CutSuffix(r.Action, ".update"); ok && s.before == nil && subject != "user" {
			r.Action = subject + ".create"
		}
	}
	switch {
	case code == service.CodeSuccess:
		if s.respond != nil {
			s.respond(&r, body)
		}
	case code == service.CodeNoPermission:
		r.Deny(remark)
	case r.Kind != audit.KindChange:
		return r, false
	case strings.HasPrefix(remark, service.OutcomeUnknown):
		r.Outcome, r.Reason = audit.Unknown, remark
	default:
		r.Outcome, r.Reason = audit.Failed, remark
	}
	if r.Outcome != audit.OK && s.state == nil {
		r.Changes = nil
	} else if r.Outcome == audit.Failed && s.inList && len(r.Changes) > 0 { // the request failed at a later entry
		r.Outcome, r.Reason = audit.OK, ""
	}
	return r, true
}

// auditDenial records that access control has rejected f.
func (c *conn) auditDenial(f *wire.Frame, denial *access.Denial) {
	if c.s.opts.Audit.Record == nil {
		return
	}
	r := c.rpc.AuditRecord(f)
	r.User = f.String(wire.AccessKeyField)
	if a := auditedRequests[f.Code]; a != nil {
		r.Action = a.action
	}
	if len(f.Body) <= maxDescribedBody || c.user != nil {
		c.computeNeeds(f, c.user == nil)
		r.Resource = access.DeniedResource(c.needs.list, denial.Text)
	}
	r.Detail("requestCode", strconv.Itoa(int(f.Code)))
	r.Deny(denial.Text)
	c.s.opts.Audit.Record(r)
}

// auditReset adds the offsets that the current request has moved to its record.
func (c *conn) auditReset(topic string, plan []service.QueueReset) {
	for i := range c.subjects {
		for _, p := range plan {
			c.subjects[i].changes = append(c.subjects[i].changes,
				audit.OffsetChange(topic, c.s.opts.Broker, p.QueueID, p.Committed, p.To))
		}
	}
}
