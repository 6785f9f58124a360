package messages

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/attempts"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// This file adds the reports of applications to dead letters and comparisons.

const (
	reportTimeout    = 3 * time.Second // for one chunk of messages
	maxErrorClusters = 50              // the dead letters of rarer errors form one cluster
	maxVersions      = 5
	noError          = "none" // in place of an error's ID, it selects the dead letters without one
)

// reportsOf returns the trail's reports, or nil if it has none.
func reportsOf(c *call.Call, ctx context.Context) trail.Handlers {
	if c.Trail.HasReports(ctx) {
		return c.Trail
	}
	return nil
}

// withError narrows a filter to the dead letters with an error, unless its ID is empty.
func withError(matches func(*inspect.DeadLetter) bool, id string) func(*inspect.DeadLetter) bool {
	wanted := strings.ToLower(strings.TrimSpace(id))
	return func(d *inspect.DeadLetter) bool {
		return (id == "" || cmp.Or(d.ErrorID, noError) == wanted) && matches(d)
	}
}

// letterErrors finds the errors of dead letters.
type letterErrors struct {
	c        *call.Call
	reports  trail.Handlers
	required bool                      // the request filters by error, so it fails without the reports
	examples map[string]*trail.Attempt // by error ID, that of the newest dead letter
	failure  string                    // why the errors of some dead letters are unknown
}

// add sets the error of each dead letter that has one. After a failure it does nothing, because dead letters must remain available
// without the trail.
func (x *letterErrors) add(letters []inspect.DeadLetter) error {
	if x.reports == nil && x.required {
		return &problem.Problem{Status: http.StatusConflict, Title: "the dead letters' errors are unknown",
			Detail: "the trail is unavailable, or has no reports of applications", Next: "remove the filter by error"}
	}
	if x.reports == nil || x.failure != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(x.c.Ctx, reportTimeout)
	defer cancel()
	ids := make([]string, len(letters))
	for i := range letters {
		ids[i] = letterMessageID(&letters[i])
	}
	found, err := x.reports.Attempts(ctx, ids)
	if err != nil && x.required {
		return err
	} else if err != nil {
		x.failure = "cannot read the errors that handlers have reported: " + problem.Clip(trail.ErrorText(err))
	}
	for i := len(letters) - 1; i >= 0; i-- {
		d := &letters[i]
		if a := attempts.LastFailure(found[ids[i]], d.Group, d.Stored*1000); a != nil && masked.CanRead(ctx, a.Topic) {
			d.ErrorID, d.Error, d.Application = a.Errors[0].ID, a.Describe(&a.Errors[0]), a.Application()
			x.examples[d.ErrorID] = cmp.Or(x.examples[d.ErrorID], a)
		}
	}
	return nil
}

// clusters divides dead letters by their errors, the most frequent first. It also returns the indexes of those without one.
func (x *letterErrors) clusters(letters []inspect.DeadLetter) (all [][]int, rest []int) {
	byError := map[string][]int{}
	for i := range letters {
		byError[letters[i].ErrorID] = append(byError[letters[i].ErrorID], i)
	}
	rest = byError[""]
	delete(byError, "")
	all = slices.SortedFunc(maps.Values(byError), func(a, b []int) int { return cmp.Or(len(b)-len(a), a[0]-b[0]) })
	return all, rest
}

// describe returns the error that the members of a cluster share.
func (x *letterErrors) describe(letters []inspect.DeadLetter, members []int) *api.LetterError {
	a := x.examples[letters[members[0]].ErrorID]
	out := &api.LetterError{HandlerError: a.Errors[0], Title: a.Errors[0].Title()}
	for _, i := range members {
		addApplication(out, letters[i].Application)
	}
	return out
}

func addApplication(e *api.LetterError, name string) {
	if name != "" && len(e.Applications) < maxVersions && !slices.Contains(e.Applications, name) {
		e.Applications = append(e.Applications, name)
	}
}

// addReports adds what the handlers have reported about the first messages of each side of a comparison. A message without a report
// gets no attribute, because that says nothing about it.
func addReports(c *call.Call, ctx context.Context, facts [][]compare.Fact, sides ...[]compare.Consumed) {
	reports := reportsOf(c, ctx)
	if reports == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	var ids []string
	for s := range sides {
		sides[s] = sides[s][:min(len(sides[s]), trail.MaxAttemptIDs/len(sides))]
		for i := range sides[s] {
			ids = append(ids, sides[s][i].ID)
		}
	}
	found, _ := reports.Attempts(ctx, ids) // a failure only leaves these attributes out
	for s, side := range sides {
		for i := range side {
			facts[s][i].AddReports(found[side[i].ID], side[i].Group)
		}
	}
}
