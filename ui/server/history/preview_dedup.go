package history

import (
	"context"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/preview"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
)

// dedupScanTime is how long a preview of deduplication reads the log.
const dedupScanTime = 10 * time.Second

// previewDedup adds the effects of deduplication to p. c.Ranges is neither restricted nor masked, and counts of equal
// values would let a user test guesses, so only a property that the user may see can be the identity.
func previewDedup(c *call.Call, ctx context.Context, p *preview.SettingsPreview, s preview.DedupSettings) {
	if c.Ranges == nil || !masked.IsUserTopic(s.Topic) {
		return
	}
	rules := masked.MaskOf(ctx)
	s.Hidden = s.By != message.PropUniqKey &&
		(!masked.CanRead(ctx, s.Topic) || rules.HidesKeys(s.Topic) || s.By != message.PropKeys && rules[s.Topic] != nil)
	reading, stop := context.WithTimeout(ctx, dedupScanTime)
	defer stop()
	p.Dedup(reading, func(q inspect.RangeQuery) []inspect.Range { return c.Ranges(ctx, q, nil) }, s)
}
