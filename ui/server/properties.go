package server

import (
	"context"
	"fmt"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/ui/api"
)

// Limits on reading user properties, which takes one log read per message.
const (
	maxPropertyReads  = 500 // messages on each side of a comparison
	propertiesTimeout = 700 * time.Millisecond
)

// readProperties reads the user properties of each side's messages from the log, because the trail does not store
// them, and adds them to the corresponding facts. It returns how many messages were read, and why others were not.
func (s *sampleService) readProperties(c echo.Context, facts [][]compare.Fact,
	sides ...[]compare.Consumed) api.CompareReadFrom {
	ctx, cancel := context.WithTimeout(c.Request().Context(), propertiesTimeout)
	defer cancel()
	out := api.CompareReadFrom{}
	read := make([]map[int]map[string]string, len(sides))
	forbidden := map[string]bool{}
	for n, side := range sides {
		out.Of += len(side)
		read[n] = map[int]map[string]string{}
		for i := range side[:min(len(side), maxPropertyReads)] {
			m := &side[i].Message
			denied, known := forbidden[m.Destination()]
			if !known {
				denied = s.perms.mayRead(c.Request(), []byte(m.Destination())) != nil
				forbidden[m.Destination()] = denied
			}
			if denied || ctx.Err() != nil {
				continue
			}
			if v, ok := s.store.at(ctx, m.ID, m.Position); ok {
				read[n][i] = message.PropertyMap(v.Properties())
				out.Read++
			}
		}
	}
	compare.AddProperties(facts, read)
	out.Why = whyNotRead(&out, ctx.Err() != nil, forbidden)
	return out
}

func whyNotRead(r *api.CompareReadFrom, timedOut bool, forbidden map[string]bool) string {
	for topic, denied := range forbidden {
		if denied {
			return fmt.Sprintf("you may not read messages of topic %q", clip(topic))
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
