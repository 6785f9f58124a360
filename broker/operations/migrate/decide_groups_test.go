package migrate

import (
	"maps"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/catalog"
)

func TestMergeGroup(t *testing.T) {
	group := func(retries int32) catalog.Group {
		g := catalog.NewGroup("g")
		g.RetryMaxTimes = retries
		return g
	}
	for _, c := range []struct {
		copied, theirs, ours, want int32
		plan, status               string
	}{
		{16, 16, 16, 16, "", ""}, {16, 2, 2, 2, "", ""},
		{16, 2, 16, 2, "group-copy", "group-changed"}, {2, 16, 2, 16, "group-copy", "group-changed"},
		{16, 16, 5, 5, "group-kept", ""}, {2, 2, 16, 16, "group-kept", ""},
		{16, 2, 5, 5, "group-conflict!", "group-changed"},
	} {
		all := groupChanges{mergeGroup(group(c.theirs), new(group(c.ours)), valuesOf(group(c.copied)))}
		risks, notes := all.plan()
		plan := codes(append(new(source).weigh(risks, nil), notes...))
		if got := all[0].merged.RetryMaxTimes; got != c.want || plan != c.plan || codes(all.differences()) != c.status {
			t.Errorf("%+v: got %d, %q, %q", c, got, plan, codes(all.differences()))
		}
	}
}

func TestMergeGroupFieldByField(t *testing.T) {
	theirs, ours := catalog.NewGroup("g"), catalog.NewGroup("g")
	theirs.ConsumeEnable, theirs.RetryPolicy, theirs.Attributes = false, &catalog.RetryPolicy{Type: "CUSTOMIZED"}, map[string]string{"new": "1"}
	ours.RetryMaxTimes, ours.Attributes = 3, map[string]string{"removed": "1", catalog.OrderByKey: "true"}
	c := mergeGroup(theirs, &ours, groupValues{"+removed": "1"})
	if c.merged.ConsumeEnable || c.merged.RetryMaxTimes != 3 || !maps.Equal(c.merged.Attributes, map[string]string{"+new": "1", "-removed": ""}) ||
		!slices.Equal(c.behind, []string{"+new", "+removed", "consumeEnable"}) || !slices.Equal(c.kept, []string{"retryMaxTimes"}) {
		t.Errorf("got %+v", c)
	}
}
