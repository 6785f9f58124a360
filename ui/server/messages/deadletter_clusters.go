package messages

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
)

// Limits of dead-letter clustering.
const (
	maxClusteredLetters   = 20_000          // newest dead letters examined
	letterReadTimeout     = 5 * time.Second // for reading the dead letters, and again for their properties
	letterExamples        = 3
	maxBaselineProperties = 1000
	baselineTime          = 24 * time.Hour // minimum range of the baseline, ending at the newest dead letter
)

type clusterQuery struct {
	LetterQuery
	call.ByError
}

// ClusterDeadLetters groups dead letters by the errors that their handlers have reported, and the others by the attributes
// that they share and that consumed messages lack.
func ClusterDeadLetters(c *call.Call, in *clusterQuery) (*api.LetterClusters, error) {
	group, matches := in.Group, withError(in.Filter(c.Team), in.Error)
	w, err := walkLetters(c, &in.LetterQuery, in.ByError, nil)
	if err != nil {
		return nil, err
	}
	out := api.LetterClusters{Total: w.total}
	scanCtx, cancel := context.WithTimeout(c.Ctx, letterReadTimeout)
	defer cancel()
	var letters []inspect.DeadLetter
	for out.Read < maxClusteredLetters && scanCtx.Err() == nil {
		d, ok, err := w.Next()
		if err != nil {
			return nil, lettersFailed(err)
		}
		if !ok {
			break
		}
		out.Read++
		if matches(&d) {
			letters = append(letters, d)
		}
	}
	out.Matching = int64(len(letters))
	if len(letters) == 0 {
		return &out, nil
	}
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	known, consumed, reason := sampleLetters(c, ctx, group, letters)
	facts, others := letterFacts(letters, known, consumed)
	masked.DropMaskedKeys(ctx, facts, others)
	readCtx, stop := context.WithTimeout(c.Ctx, letterReadTimeout)
	defer stop()
	propertiesOfLetters(c, readCtx, letters, facts, others, consumed)
	if readCtx.Err() != nil && reason == "" {
		reason = fmt.Sprintf("not all properties and bodies could be read within %v", letterReadTimeout)
	}
	out.Compared, out.Reason = len(others), reason
	if len(others) < compare.MinMessages {
		if out.Reason == "" {
			out.Reason = fmt.Sprintf("only %d consumed messages are available for comparison", len(others))
		}
		others, out.Compared = nil, 0
	}
	byError, rest := w.errors.clusters(letters)
	for _, members := range byError[:min(len(byError), maxErrorClusters)] {
		one := clusterOf(letters, new(compare.ClusterOf(facts, members, others)), group)
		one.Error = w.errors.describe(letters, members)
		one.Filter = map[string]string{"error": one.Error.ID}
		out.Clusters = append(out.Clusters, one)
	}
	out.ErrorsReason, out.ErrorsFailed = w.errors.failure, w.errors.failure != ""
	if len(byError) > maxErrorClusters {
		rare := byError[maxErrorClusters:]
		one := clusterOf(letters, &compare.Cluster{Members: slices.Sorted(slices.Values(slices.Concat(rare...)))}, group)
		one.RareErrors = len(rare)
		out.Clusters = append(out.Clusters, one)
		out.ErrorsReason = cmp.Or(out.ErrorsReason, fmt.Sprintf("only the %d most frequent of %d errors are listed", maxErrorClusters, len(byError)))
	}
	for _, part := range compare.Clusters(facts, rest, others, compare.Topic, compare.Tag) {
		one := clusterOf(letters, &part, group)
		if !out.ErrorsFailed {
			one.Filter = exactFilter(letters, &part, len(byError) > 0)
		}
		out.Clusters = append(out.Clusters, one)
	}
	out.Localize(catalog.Locale{})
	return &out, nil
}

// exactFilter returns the query parameters that select exactly the members of a cluster without an error, or nil if there are none.
// Its defining attribute may have no parameter, or may also occur in an earlier cluster.
func exactFilter(letters []inspect.DeadLetter, part *compare.Cluster, othersHaveErrors bool) map[string]string {
	var q LetterQuery
	filter := map[string]string{}
	if othersHaveErrors {
		filter["error"] = noError
	}
	if len(part.Shares) > 0 {
		f := &part.Shares[0]
		if field := map[string]*string{compare.Topic: &q.Topic, compare.Tag: &q.Tag, compare.Key: &q.Key}[f.Attribute]; field != nil {
			*field, filter[f.Attribute] = f.Value, f.Value
		}
	}
	matches := withError(q.Filter(nil), filter["error"])
	var selected []int
	for i := range letters {
		if matches(&letters[i]) {
			selected = append(selected, i)
		}
	}
	if !slices.Equal(selected, part.Members) {
		return nil
	}
	return filter
}

// sampleLetters returns the trail's records of the group's dead letters, a baseline of messages that the group
// consumed, and the trail's explanation if the sample is missing or incomplete. letters must be newest first and not
// empty.
func sampleLetters(c *call.Call, ctx context.Context, group string, letters []inspect.DeadLetter) (known,
	others []compare.Consumed, reason string) {
	if c.TrailOff() {
		return nil, nil, notrail.NoTrailText
	}
	newest, oldest := letters[0].Stored, letters[len(letters)-1].Stored
	q := comparison{SampleQuery: trail.SampleQuery{Group: group, ToMicros: (newest + 1) * 1000,
		FromMicros: min(oldest*1000, newest*1000-baselineTime.Microseconds())},
		Choice: compare.Choice{Set: compare.SetDead}}
	var out api.Comparison
	known, others = sides(ctx, c.Trail, &q, &out)
	return known, compare.Subsample(others), out.Reason
}

// letterFacts returns the attributes of the dead letters and of the baseline. It uses the trail's
// record of a dead letter if there is one, and the broker's otherwise.
func letterFacts(letters []inspect.DeadLetter, known, consumed []compare.Consumed) (facts, others []compare.Fact) {
	traced := map[string]*compare.Consumed{}
	for i := range known {
		traced[known[i].ID] = &known[i]
	}
	for i := range letters {
		d := &letters[i]
		m, ok := traced[letterMessageID(d)]
		if !ok {
			m = &compare.Consumed{Group: d.Group, Message: &trail.Message{
				ID: letterMessageID(d), Topic: message.DeadPrefix + d.Group, OriginTopic: d.Topic, Tag: d.Tags,
				Broker: d.Broker, BodyBytes: uint32(d.Bytes), ReconsumeTimes: d.Attempts}}
			for key := range message.Keys(d.Keys) {
				m.Message.Keys = append(m.Message.Keys, key)
			}
		}
		facts = append(facts, compare.FactOf(m, 0))
	}
	without := []string{compare.Attempts, compare.Type, compare.Broker}
	return compare.Without(facts, without...), factsOf(consumed, 0, without)
}

func letterMessageID(d *inspect.DeadLetter) string {
	if d.UniqKey != "" {
		return d.UniqKey
	}
	return d.Origin
}

// propertiesOfLetters reads user properties and bodies from the log. It adds those of the dead letters to facts, and those of
// the first maxBaselineProperties consumed messages to others.
func propertiesOfLetters(c *call.Call, ctx context.Context, letters []inspect.DeadLetter, facts, others []compare.Fact,
	consumed []compare.Consumed) {
	read := newContents(c.Store, ctx)
	for i := range consumed[:min(len(consumed), maxBaselineProperties)] {
		if ctx.Err() != nil {
			break
		}
		if v, ok := c.Store.At(ctx, consumed[i].ID, consumed[i].Position); ok {
			read.add(1, i, v)
		}
	}
	for i := range letters {
		if ctx.Err() != nil {
			break
		}
		if v := c.Store.LetterBody(ctx, &letters[i]); v != nil {
			read.add(0, i, v)
		}
	}
	read.addTo(facts, others)
}

func clusterOf(letters []inspect.DeadLetter, part *compare.Cluster, group string) api.LetterCluster {
	out := api.LetterCluster{Letters: len(part.Members), Open: map[string][]int64{}}
	q := comparison{SampleQuery: trail.SampleQuery{Group: group}, Choice: compare.Choice{Set: compare.SetDead}}
	for _, f := range part.Shares {
		out.Shares = append(out.Shares, api.CompareFound{Finding: f, Text: f.Text(catalog.Locale{}),
			Search: searchFor(&q, &f), Where: f.Condition()})
	}
	for _, i := range part.Members { // newest first
		d := &letters[i]
		if out.Last == 0 {
			out.Last = d.Stored
		}
		out.First = d.Stored
		if len(out.Examples) < letterExamples {
			out.Examples = append(out.Examples, *d)
		}
		if d.Resent != 0 {
			out.Resent++
		} else {
			out.Open[d.Broker] = append(out.Open[d.Broker], d.Offset)
		}
	}
	return out
}
