package notrail

import (
	"context"
	"errors"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// NoTrail is the trail.Reader that is used if the trail is disabled.
type NoTrail struct{}

const NoTrailText = "no trail is kept (trail.engine: off, or a standby site)"

func (NoTrail) Search(context.Context, trail.Query) (trail.Matches, error) {
	return trail.Matches{Answer: trail.NotRecorded, Reason: NoTrailText,
		Coverage: trail.Uncovered(trail.GapOff, NoTrailText)}, nil
}

func (NoTrail) Lifecycle(context.Context, string) (trail.Lifecycle, error) {
	return trail.Lifecycle{Answer: trail.NotRecorded, Reason: NoTrailText,
		Coverage: trail.Uncovered(trail.GapOff, NoTrailText)}, nil
}

func (t NoTrail) Lifecycles(ctx context.Context, ids []string, _ ...trail.Message) []trail.Lifecycle {
	l, _ := t.Lifecycle(ctx, "")
	return slices.Repeat([]trail.Lifecycle{l}, len(ids))
}

func (NoTrail) Events(context.Context, int64, int64, int, ...string) ([]trail.Event, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Refusals(context.Context, int64, int64, int, string, string) ([]trail.Event, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Rates(context.Context, int64, int64, int64, string, string) ([]trail.Rate, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Status() trail.Status { return trail.Status{StoreText: NoTrailText} }

var ErrNoTrail = errors.New(NoTrailText)

func (NoTrail) Coverage(context.Context, int64, int64) trail.Coverage {
	return trail.Uncovered(trail.GapOff, NoTrailText)
}

// The remaining queries have no result that could say why it is empty, so they fail.

func (NoTrail) Acknowledgers(context.Context, string, []string, int64, int64) ([]trail.Acknowledger, error) {
	return nil, ErrNoTrail
}

func (NoTrail) AtOffsets(context.Context, trail.LedgerQuery, []trail.Span, bool, func(*trail.Message) error) error {
	return ErrNoTrail
}

func (NoTrail) Attempts(context.Context, []string) (map[string][]trail.Attempt, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Basis(context.Context, trail.LedgerQuery) (trail.Basis, error) {
	return trail.Basis{}, ErrNoTrail
}

func (NoTrail) Cells(context.Context, trail.LedgerQuery, []trail.Span, int64, func(*trail.Cell) error) error {
	return ErrNoTrail
}

func (NoTrail) Changes(context.Context, trail.ChangesQuery) ([]trail.Repeated, error) {
	return nil, ErrNoTrail
}

func (NoTrail) CountChains(context.Context, trail.LedgerQuery, *trail.Origins, int64) (trail.Chains, error) {
	return trail.Chains{}, ErrNoTrail
}

func (NoTrail) CountCopies(context.Context, trail.LedgerQuery, int64) ([]trail.CopyCount, error) {
	return nil, ErrNoTrail
}

func (NoTrail) CountFailed(context.Context, trail.LedgerQuery, []int64) ([]trail.FailedCount, error) {
	return nil, ErrNoTrail
}

func (NoTrail) CountFailures(context.Context, trail.HistoryQuery, func(*trail.Copies) error) error {
	return ErrNoTrail
}

func (NoTrail) CountRecords(context.Context, trail.LedgerQuery, []trail.Span) ([]trail.RecordCount, error) {
	return nil, ErrNoTrail
}

func (NoTrail) CountSendBacks(context.Context, trail.SendBackQuery) (trail.SendBacks, error) {
	return trail.SendBacks{}, ErrNoTrail
}

func (NoTrail) CountTags(context.Context, trail.LedgerQuery, string) (map[string]int64, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Deliveries(context.Context, trail.LedgerQuery, []trail.Span, func(d *trail.Delivery, part trail.Range) error) error {
	return ErrNoTrail
}

func (NoTrail) Derived(context.Context, trail.LedgerQuery, *trail.Origins, func(*trail.Link) error) error {
	return ErrNoTrail
}

func (NoTrail) Failures(context.Context, trail.HistoryQuery, int, func(*trail.Copies) error) error {
	return ErrNoTrail
}

func (NoTrail) Find(context.Context, trail.FindQuery) (trail.Parts, error) {
	return trail.Parts{}, ErrNoTrail
}

func (NoTrail) Flow(context.Context, trail.FlowQuery) ([]trail.Rate, error) {
	return nil, ErrNoTrail
}

func (NoTrail) GroupWork(context.Context, trail.GroupQuery) (trail.GroupWork, error) {
	return trail.GroupWork{}, ErrNoTrail
}

func (NoTrail) HasReports(context.Context) bool {
	return false
}

func (NoTrail) HottestKey(context.Context, trail.QueueRef, int64, int64) (string, float64, error) {
	return "", 0, ErrNoTrail
}

func (NoTrail) Identify(context.Context, trail.LedgerQuery, trail.Span, []int64, func(*trail.Message)) error {
	return ErrNoTrail
}

func (NoTrail) Leaders(context.Context, string, int64, int64) ([]trail.Leadership, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Messages(context.Context, trail.LedgerQuery, []trail.Span, func(*trail.Message)) error {
	return ErrNoTrail
}

func (NoTrail) Moves(context.Context, trail.LedgerQuery) ([]trail.Settlement, error) {
	return nil, ErrNoTrail
}

func (NoTrail) OriginalIDs(context.Context, []string) (map[string]string, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Originals(context.Context, trail.LedgerQuery, *trail.Origins, func(*trail.Link) error) error {
	return ErrNoTrail
}

func (NoTrail) Past(context.Context, int64, int64) (trail.Past, error) {
	return trail.Past{}, ErrNoTrail
}

func (NoTrail) Period(context.Context, trail.HistoryQuery, trail.PeriodVisitor) (int64, error) {
	return 0, ErrNoTrail
}

func (NoTrail) RefusedMessages(context.Context, string, int64, int64, int) ([]trail.Event, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Repeats(context.Context, trail.HistoryQuery, func(*trail.Copies) error) error {
	return ErrNoTrail
}

func (NoTrail) Reported(context.Context, trail.AttemptQuery) ([]string, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Sample(context.Context, trail.SampleQuery) (trail.Sample, error) {
	return trail.Sample{}, ErrNoTrail
}

func (NoTrail) Scheduled(context.Context, trail.Query) (trail.Matches, error) {
	return trail.Matches{}, ErrNoTrail
}

func (NoTrail) Select(context.Context, *trail.Selection, *trail.Message) ([]trail.Message, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Settlements(context.Context, trail.LedgerQuery, []trail.Span, func(s *trail.Settlement, part trail.Range) error) error {
	return ErrNoTrail
}

func (NoTrail) Stored(context.Context, trail.LedgerQuery, int64) ([]trail.Tally, error) {
	return nil, ErrNoTrail
}

func (NoTrail) TakenMeanwhile(context.Context, trail.TakenQuery) ([]trail.TakenOfQueue, error) {
	return nil, ErrNoTrail
}

func (NoTrail) TopicEvents(context.Context, []string, int64) ([]trail.Event, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Traffic(context.Context, int64, int64) (trail.Traffic, error) {
	return trail.Traffic{}, ErrNoTrail
}

func (NoTrail) WithKeys(context.Context, trail.LedgerQuery, []string, func(key string, m *trail.Message) error) error {
	return ErrNoTrail
}

func (NoTrail) SampleKeys(context.Context, int64, int64, map[string]uint64, func(*trail.Message) error) error {
	return ErrNoTrail
}

func (NoTrail) Handlings(context.Context, []trail.Message) (trail.Sample, error) {
	return trail.Sample{}, ErrNoTrail
}

func (NoTrail) ScanSteps(context.Context, trail.StepScan, func(*trail.Message) error) error {
	return ErrNoTrail
}

func (NoTrail) Subscriptions(context.Context, string, string, int64, int64) ([]string, error) {
	return nil, ErrNoTrail
}

func (NoTrail) Gather(context.Context, int64, int64, []trail.Chosen, trail.GatherVisitor) error {
	return ErrNoTrail
}

func (NoTrail) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	return nil, ErrNoTrail
}

func (NoTrail) SampleIDs(context.Context, trail.IDSample, func(*trail.Message) error) error {
	return ErrNoTrail
}

func (NoTrail) ScanKeys(context.Context, int64, int64, []string, func(*trail.Message)) error {
	return ErrNoTrail
}

func (NoTrail) StepShapes(context.Context, int64, int64, []string, func(*trail.StepShape)) error {
	return ErrNoTrail
}

func (NoTrail) Redeliveries(context.Context, int64, int64, []string, func(*trail.Message)) error {
	return ErrNoTrail
}

// Without a trail there is no index of business IDs, so lookups by them find nothing.

func (NoTrail) IDHasher() *trail.IDHasher { return nil }

func (NoTrail) Unindexed(context.Context, string, int64, int64) ([]trail.UnindexedRange, error) {
	return nil, nil
}

func (NoTrail) CountByField(context.Context, trail.Query) ([]trail.FieldCount, error) {
	return nil, nil
}

func (NoTrail) WithIDs(context.Context, trail.LedgerQuery, []string, func(value, field string, m *trail.Message) error) error {
	return nil
}

func (NoTrail) IDShapes(context.Context, trail.LedgerQuery) ([]trail.IDShape, error) { return nil, nil }
