package messages

import (
	"context"
	"fmt"
	"time"

	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits on reading user properties and bodies, which takes one log read per message.
const (
	maxPropertyReads  = 500 // messages on each side of a comparison
	propertiesTimeout = 1500 * time.Millisecond
)

// readProperties reads the user properties and bodies of each side's messages from the log, and adds them to the
// corresponding facts. It returns how many messages were read, and why others were not.
func readProperties(c *call.Call, facts [][]compare.Fact,
	sides ...[]compare.Consumed) api.CompareReadFrom {
	ctx, cancel := context.WithTimeout(c.Ctx, propertiesTimeout)
	defer cancel()
	out := api.CompareReadFrom{}
	read := newContents(c.Store, ctx)
	forbidden := map[string]bool{}
	for n, side := range sides {
		out.Of += len(side)
		for i := range side[:min(len(side), maxPropertyReads)] {
			m := side[i].Message
			denied, known := forbidden[m.Destination()]
			if !known {
				denied = c.MayRead([]byte(m.Destination())) != nil
				forbidden[m.Destination()] = denied
			}
			if denied || ctx.Err() != nil {
				continue
			}
			if v, ok := c.Store.At(ctx, m.ID, m.Position); ok && read.add(n, i, v) {
				out.Read++
			}
		}
	}
	read.addTo(facts[0], facts[1])
	out.Why = whyNotRead(&out, ctx.Err() != nil, forbidden)
	return out
}

func whyNotRead(r *api.CompareReadFrom, timedOut bool, forbidden map[string]bool) string {
	for topic, denied := range forbidden {
		if denied {
			return fmt.Sprintf("you may not read messages of topic %q", problem.Clip(topic))
		}
	}
	switch {
	case r.Read == r.Of:
		return ""
	case timedOut:
		return fmt.Sprintf("reading them took longer than %v", propertiesTimeout)
	}
	return fmt.Sprintf("at most %d messages per side are read, and only those still in this node's log", maxPropertyReads)
}
