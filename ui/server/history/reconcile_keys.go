package history

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/definition"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// ReconcileKeys is a POST only because of the size of its request.
func ReconcileKeys(c *call.Call, in *pairRange, b *api.KeyList) (*api.KeyFates, error) {
	return keyFates(c, in, b, reconcileTimeout)
}

// keyFates looks up a list of keys.
func keyFates(c *call.Call, in *pairRange, b *api.KeyList, timeout time.Duration) (*api.KeyFates, error) {
	if err := cmp.Or(masked.RequireKeys(c.Ctx, in.Topic), c.MayReadNamed(in.Topic)); err != nil {
		return nil, err
	}
	ctx, r, err := openReconciliation(c, in, timeout)
	if err != nil {
		return nil, err
	}
	list, err := keysOf(b) // within the slot, because a workbook takes much memory while it is read
	if err != nil {
		return nil, err
	}
	field := strings.TrimSpace(b.Field)
	withIDs, err := c.SearchesIDs(strings.Join(list.Keys[:min(len(list.Keys), 1)], ""), field)
	if err != nil {
		return nil, err
	}
	var fates []reconcile.Fate
	var match reconcile.ListMatch
	if withIDs {
		fates, match, err = r.FatesWithIDs(ctx, c.Trail, list.Keys, field)
	} else {
		fates, err = r.Fates(ctx, list.Keys)
	}
	if err != nil {
		return nil, reconcileFailed(ctx, err)
	}
	matched := strings.Join(match.Fields, ", ")
	if match.SearchedIDs {
		c.AuditIDSearch(in.Topic, matched)
	}
	h := r.Header()
	out := &api.KeyFates{FromMicros: h.FromMicros, ToMicros: h.ToMicros, AsOfMicros: h.AsOfMicros, Column: list.Column,
		Duplicates: list.Duplicates, IgnoredRows: list.Ignored, Totals: reconcile.Totals(fates),
		Fates: make([]api.KeyFate, len(fates)), Field: matched, OtherFields: match.OtherFields}
	if match.Lacking != "" {
		period := trail.UnindexedRange{Topic: h.Topic, Reason: match.Lacking, FromMicros: h.FromMicros, ToMicros: h.ToMicros}
		out.Unindexed = unindexedIn(ctx, c, period)
	}
	for i := range fates {
		f := &fates[i]
		out.Fates[i] = api.KeyFate{Topic: h.Topic, Key: f.Key, Fate: string(f.Row), Reason: f.Reason,
			Messages: f.Messages, Times: f.Times, Replayed: f.Replayed, Gap: gapCode(f.Gap), ID: f.ID,
			StoredMicros: f.StoredMicros}
	}
	return out, nil
}

// unindexedIn returns the times within period at which its topic has unindexed messages, one range for each reason. If the trail
// reports none for period.Reason, the whole period is returned for that reason.
func unindexedIn(ctx context.Context, c *call.Call, period trail.UnindexedRange) []trail.UnindexedRange {
	ranges := c.Unindexed(ctx, period.FromMicros, period.ToMicros, period.Topic)
	ranges = slices.DeleteFunc(ranges, func(r trail.UnindexedRange) bool { return r.Topic != period.Topic })
	if !slices.ContainsFunc(ranges, func(r trail.UnindexedRange) bool { return r.Reason == period.Reason }) {
		return append(ranges, period)
	}
	return ranges
}

func keysOf(request *api.KeyList) (list definition.Keys, err error) {
	file, err := base64.StdEncoding.DecodeString(request.File)
	switch {
	case err != nil:
		return list, problem.BadParam("file", request.File, "Base64")
	case len(file) > 0 && len(request.Keys) > 0:
		return list, problem.BadParam("keys", request.Keys[0], "either keys or file, not both")
	case len(file) > call.MaxImportBytes:
		err = fmt.Errorf("it has %d bytes, and the limit is %d", len(file), call.MaxImportBytes)
	case len(request.Keys) > 0:
		list, err = definition.ListKeys(request.Keys, reconcile.MaxKeys)
	default:
		list, err = definition.ReadKeys(definition.File{Data: file, Sheet: request.Sheet, Encoding: request.Encoding},
			request.Column, reconcile.MaxKeys)
	}
	if err != nil {
		return list, problem.UnreadableFile("cannot read the list of keys", "correct the list, for example to one key per line", err)
	}
	return list, nil
}
