package backups

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

const (
	endedPatience = 5 * time.Second // for nodes that are away
	whyMax        = 1000            // bytes of the reason
)

// ended tells all nodes how a backup ended, also one that was interrupted: their alarms and metrics know it from here.
func (t *trail) ended(age time.Duration, failed error, say func(string, ...any)) {
	fields := []rpc.Field{{Name: "what", Value: "ended"}, number("age", age.Milliseconds())}
	if failed != nil {
		fields = append(fields, rpc.Field{Name: "error", Value: inspect.Cut(failed.Error(), whyMax)})
	}
	errs := make([]error, len(t.nodes))
	var wg sync.WaitGroup
	for i, m := range t.nodes {
		wg.Go(func() {
			_, err := admin.DoWith(admin.BrokerAt(m.Addr, endedPatience), wire.Backup, nil, fields...)
			if err != nil {
				errs[i] = fmt.Errorf("%s: %w", m, err)
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err == nil {
			return // the nodes compare what they know
		}
	}
	say("no node took note of how this backup ended, so no alarm can tell it: %v", errors.Join(errs...))
}
