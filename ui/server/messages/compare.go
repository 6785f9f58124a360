package messages

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	againstEarlier = "earlier"
	timeBuckets    = 24 // number of time buckets in a comparison's range
)

// comparison describes which messages to sample, and which of them to select.
type comparison struct {
	trail.SampleQuery
	compare.Choice
}

type byMetric struct {
	Metric string `query:"metric" oneOf:"@metrics" doc:"Latency to measure: wait (stored to delivered), hold (delivered to acknowledged), total (stored to acknowledged) or store (received to send response). Default: total."`
}

func (m byMetric) comparison(of call.Subject, in call.TimeRange) comparison {
	return comparison{trail.SampleQuery{Topic: of.Topic, Group: of.Group, FromMicros: in.FromMicros, ToMicros: in.ToMicros},
		compare.Choice{Metric: cmp.Or(m.Metric, compare.MetricTotal)}}
}

// A compareQuery selects messages and their baseline.
type compareQuery struct {
	Set string `query:"set" oneOf:"@sets" doc:"Messages to select: %s. Default: retried."`
	call.Subject
	call.TimeRange
	byMetric
	Least   call.Duration `query:"least" doc:"For the sets late, slow and box, the minimum latency. By default the slowest 5% are selected."`
	Most    call.Duration `query:"most" doc:"For the sets late, slow and box, the maximum latency."`
	BoxFrom call.Instant  `query:"boxFrom" doc:"For the set box, the earliest store time. Default: the start of the range."`
	BoxTo   call.Instant  `query:"boxTo" doc:"For the set box, the latest store time. Default: the end of the range."`
	Tag     string        `query:"tag" doc:"For the set matching, the tag."`
	Key     string        `query:"key" doc:"For the set matching, the message key or business ID."`
	call.ByField
	ProducerGroup string       `query:"producerGroup" doc:"For the set matching, the producer group."`
	Client        string       `query:"client" doc:"For the set matching, the producer's client ID or address."`
	Against       string       `query:"against" oneOf:"rest,earlier" doc:"Baseline: rest (the other messages in the range) or earlier (an earlier range). Default: rest."`
	AgainstFrom   call.Instant `query:"againstFrom" doc:"Start of the earlier range. By default both ranges have the same length."`
	AgainstTo     call.Instant `query:"againstTo" doc:"End of the earlier range. Default: the start of the main range."`
}

// ranges returns the selection in the main range and in the earlier one.
func (in *compareQuery) ranges() (q, earlier comparison, err error) {
	q = in.comparison(in.Subject, in.TimeRange)
	q.Set, q.Tag, q.Key, q.ProducerGroup, q.Client = cmp.Or(in.Set, compare.SetRetried), in.Tag, in.Key, in.ProducerGroup, in.Client
	q.Least, q.Most, q.From, q.To = in.Least.Or(0), in.Most.Or(0), in.BoxFrom.Or(in.FromMicros), in.BoxTo.Or(in.ToMicros)
	earlier = q
	earlier.ToMicros = in.AgainstTo.Or(in.FromMicros)
	earlier.FromMicros = in.AgainstFrom.Or(earlier.ToMicros - (in.ToMicros - in.FromMicros))
	switch {
	case q.Most > 0 && q.Most <= q.Least:
		err = problem.BadParam("most", call.FormatInt(q.Most), "a duration greater than least")
	case q.Set == compare.SetMatching && q.Tag+q.Key+q.ProducerGroup+q.Client == "":
		err = problem.BadParam("set", q.Set, "tag, key, producerGroup or client to be set as well")
	case q.Set == compare.SetAll && in.Against != againstEarlier:
		err = problem.BadParam("against", in.Against, againstEarlier+", because set=all leaves no other messages")
	case earlier.FromMicros >= earlier.ToMicros:
		err = problem.BadParam("againstFrom", call.FormatInt(earlier.FromMicros), "a time before againstTo")
	}
	return q, earlier, err
}

// Compare finds the attributes that distinguish the selected messages from the baseline.
func Compare(c *call.Call, in *compareQuery) (*api.Comparison, error) {
	q, before, err := in.ranges()
	if err := cmp.Or(err, c.MayReadNamed(q.Topic)); err != nil {
		return nil, err
	}
	isEarlier := in.Against == againstEarlier
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	out := api.Comparison{Set: q.Set, Outcome: compare.TooFew, Answer: trail.NotRecorded, Reason: notrail.NoTrailText}
	out.Coverage = c.Trail.Coverage(ctx, q.FromMicros, q.ToMicros)
	if q.Key != "" && q.Topic == "" {
		masked.AddMaskedGap(ctx, &out.Coverage)
	}
	if c.TrailOff() {
		return &out, nil
	}
	for _, side := range []*comparison{&q, &before} {
		if q.Set == compare.SetMatching && (side == &q || isEarlier) {
			if err := side.findID(c, ctx, in.Field); err != nil {
				return nil, err
			}
		}
	}
	chosen, others := sides(ctx, c.Trail, &q, &out)
	if isEarlier && out.Answer == trail.Found {
		others = earlierBaseline(ctx, c.Trail, &before, &out)
	}
	if out.Answer != trail.Found {
		return &out, nil
	}
	out.ChosenFound, out.OthersFound = uint64(len(chosen)), uint64(len(others))
	chosen, others = compare.Subsample(chosen), compare.Subsample(others)
	width := max(time.Minute.Microseconds(), (q.ToMicros-q.FromMicros)/timeBuckets)
	if isEarlier || q.Set == compare.SetDead || q.Set == compare.SetRetried || q.Set == compare.SetBox {
		width = 0 // the two sides cover different times, so time is not compared
	}
	without := selectionAttributes(&q)
	facts := [][]compare.Fact{factsOf(chosen, width, without), factsOf(others, width, without)}
	masked.DropMaskedKeys(ctx, facts...)
	addReports(c, ctx, facts, chosen, others)
	out.Properties = readProperties(c, facts, chosen, others)
	addFindings(&out, &q, compare.Rank(facts[0], facts[1]))
	return &out, nil
}

// findID selects the messages that have the key as a business ID, unless a message has it as its key.
func (q *comparison) findID(c *call.Call, ctx context.Context, field string) error {
	found, err := c.ResolveID(ctx, trail.Query{Key: q.Key, Topic: q.Topic, FromMicros: q.FromMicros, ToMicros: q.ToMicros}, field)
	if err == nil && found.IsKey || canFallBackToKeys(err, field) {
		return nil
	}
	q.WithID = map[string]bool{}
	for i := range found.Copies {
		q.WithID[found.Copies[i].ID] = true
	}
	return err
}

// sides samples the range of q and splits the sample into the messages that q selects and those to compare them with.
// It sets Answer, Reason, Looked and LeastMicros in out.
func sides(ctx context.Context, reader trail.Samples, q *comparison, out *api.Comparison) (chosen,
	others []compare.Consumed) {
	stored := sampleOf(ctx, reader, q.SampleQuery)
	out.Answer, out.Reason, out.Looked = stored.Answer, stored.Reason, stored.Looked
	if q.Set != compare.SetDead && q.Set != compare.SetRetried {
		chosen, others, out.LeastMicros = compare.Choose(q.candidates(&stored), &q.Choice)
		if q.Set == compare.SetBox {
			return boxed(ctx, reader, q), others
		}
		return chosen, others
	}
	query := q.SampleQuery
	query.Copies = q.Set
	copies := sampleOf(ctx, reader, query)
	if stored.Answer != trail.Failed && copies.Answer != trail.Nothing {
		out.Answer, out.Reason = copies.Answer, copies.Reason
	}
	chosen = compare.Copies(&copies)
	return chosen, withoutCopies(compare.Join(stored.Messages, &stored), chosen)
}

// boxed returns the messages in a heat map selection. It samples the selected time separately,
// because the sample of the whole range may have skipped it.
func boxed(ctx context.Context, reader trail.Samples, q *comparison) []compare.Consumed {
	query := q.SampleQuery
	query.FromMicros, query.ToMicros = max(q.From, q.FromMicros), min(q.To, q.ToMicros)
	stored := sampleOf(ctx, reader, query)
	chosen, _, _ := compare.Choose(q.candidates(&stored), &q.Choice)
	return chosen
}

// candidates returns the entries of a sample that q chooses from: one for each message and consumer group, or one for
// each message if q concerns no consumer group.
func (q *comparison) candidates(s *trail.Sample) []compare.Consumed {
	if q.PerMessage() && q.Group == "" {
		return compare.ByMessage(s.Messages)
	}
	return compare.Join(s.Messages, s)
}

// withoutCopies returns the messages in all that were delivered to a group and did not fail, except those that have a
// retry or dead letter for that group in copies.
func withoutCopies(all, copies []compare.Consumed) (others []compare.Consumed) {
	known := map[[2]string]bool{}
	for i := range copies {
		known[[2]string{copies[i].ID, copies[i].Group}] = true
	}
	for i := range all {
		m := &all[i]
		if m.Group != "" && !m.Filtered && !m.Failed && !known[[2]string{m.ID, m.Group}] {
			others = append(others, *m)
		}
	}
	return others
}

// earlierBaseline returns the messages that q selects in the earlier range. If q sets no latency bounds, it uses the
// threshold that was computed for the main range. If the earlier range yields no sample, it stores the answer and the
// reason in out.
func earlierBaseline(ctx context.Context, reader trail.Samples, q *comparison, out *api.Comparison) []compare.Consumed {
	if q.Least == 0 && q.Most == 0 {
		q.Least = out.LeastMicros
	}
	old := api.Comparison{}
	chosen, _ := sides(ctx, reader, q, &old)
	out.Earlier = &old.Looked
	if old.Answer != trail.Found {
		out.Answer, out.Reason = old.Answer, strings.TrimSuffix("earlier range: "+old.Reason, ": ")
	}
	return chosen
}

// sampleOf returns a sample of the messages that the user may read.
func sampleOf(ctx context.Context, reader trail.Samples, q trail.SampleQuery) trail.Sample {
	got := wholeSample(ctx, reader, q)
	got.Messages = masked.Visible(ctx, got.Messages)
	return got
}

// wholeSample returns a sample that is not filtered by the user's permissions. It is for responses that show no keys
// or tags. A query error becomes a sample with the answer trail.Failed.
func wholeSample(ctx context.Context, reader trail.Samples, q trail.SampleQuery) trail.Sample {
	got, err := reader.Sample(ctx, q)
	if err != nil {
		got = trail.Sample{Answer: trail.Failed, Reason: problem.Clip(trail.ErrorText(err))}
	}
	return got
}

func factsOf(all []compare.Consumed, width int64, without []string) []compare.Fact {
	facts := make([]compare.Fact, len(all))
	for i := range all {
		facts[i] = compare.FactOf(&all[i], width)
	}
	return compare.Without(facts, without...)
}

// selectionAttributes returns the attributes by which the messages were selected, which would
// trivially differ.
func selectionAttributes(q *comparison) (names []string) {
	if q.Set == compare.SetDead || q.Set == compare.SetRetried {
		names = append(names, compare.Attempts, compare.Type) // the baseline has only original messages
	}
	if q.Set != compare.SetMatching {
		return names
	}
	for name, value := range map[string]string{compare.Tag: q.Tag, compare.Key: q.Key,
		compare.ProducerGroup: q.ProducerGroup, compare.Producer: q.Client, compare.ProducerHost: q.Client} {
		if value != "" {
			names = append(names, name)
		}
	}
	return names
}

func addFindings(out *api.Comparison, q *comparison, a compare.Result) {
	out.Outcome, out.ChosenCompared, out.OthersCompared = a.Outcome, a.Chosen, a.Others
	for _, f := range a.Findings {
		out.Findings = append(out.Findings, api.CompareFound{Finding: f, Text: f.Text(catalog.Locale{}),
			Search: searchFor(q, &f), Where: f.Condition()})
	}
	out.Localize(catalog.Locale{})
}

// searchedBy maps attributes to the search parameters that filter by them.
var searchedBy = map[string]string{
	compare.Topic: "topic", compare.Tag: "tag", compare.Key: "key", compare.ProducerGroup: "producerGroup",
	compare.Producer: "client", compare.ProducerHost: "client", compare.Group: "group",
}

// searchFor returns the search parameters that find messages with a finding's value, or nil if
// there are none.
func searchFor(q *comparison, f *compare.Finding) map[string]string {
	name := searchedBy[f.Attribute]
	if name == "" || f.Value == "" || strings.HasSuffix(f.Value, "…") {
		return nil
	}
	found := map[string]string{"topic": q.Topic, "group": q.Group}
	if q.Set == compare.SetDead || q.Set == compare.SetRetried {
		found["state"], found["group"] = q.Set, ""
	}
	found[name] = f.Value
	found["from"], found["to"] = strconv.FormatInt(q.FromMicros, 10), strconv.FormatInt(q.ToMicros, 10)
	for k, v := range found {
		if v == "" {
			delete(found, k)
		}
	}
	return found
}

type heatmapQuery struct {
	call.SubjectRange
	byMetric
}

// Heatmap counts messages by store time and latency.
func Heatmap(c *call.Call, in *heatmapQuery) (*compare.HeatMap, error) {
	q := in.comparison(in.Subject, in.TimeRange)
	q.Parts = compare.HeatMoments
	h := compare.HeatMap{Answer: trail.NotRecorded, Reason: notrail.NoTrailText, Metric: q.Metric,
		Coverage: trail.Uncovered(trail.GapOff, notrail.NoTrailText)}
	h.Divide(&trail.Sample{}, q.FromMicros, q.ToMicros)
	if c.TrailOff() {
		return &h, nil
	}
	ctx, err := c.AcquireHeavy(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	h.Coverage = c.Trail.Coverage(ctx, q.FromMicros, q.ToMicros)
	got := wholeSample(ctx, c.Trail, q.SampleQuery)
	h.Answer, h.Reason, h.Sample = got.Answer, got.Reason, got.Looked
	all := compare.Join(got.Messages, &got)
	if q.Metric == compare.MetricStore {
		all = compare.ByMessage(got.Messages)
	}
	h.Divide(&got, q.FromMicros, q.ToMicros)
	h.Fill(all)
	return &h, nil
}
