package backups

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

const (
	reportTimeout = 5 * time.Second // short, because some nodes may be unreachable
	maxErrorBytes = 1000            // maximum length of the reported error
)

// reportResult sends the outcome of a backup, even an interrupted one, to all nodes. They use it for their alerts and
// metrics.
func (t *trailSource) reportResult(elapsed time.Duration, backupErr error, logf func(string, ...any)) {
	fields := []rpc.Field{{Name: "what", Value: "ended"}, admin.Number("age", elapsed.Milliseconds())}
	if backupErr != nil {
		fields = append(fields, rpc.Field{Name: "error", Value: inspect.Cut(backupErr.Error(), maxErrorBytes)})
	}
	errs := make([]error, len(t.nodes))
	var wg sync.WaitGroup
	for i, m := range t.nodes {
		wg.Go(func() {
			_, err := admin.DoWith(admin.BrokerAt(m.Addr, reportTimeout), wire.Backup, nil, fields...)
			if err != nil {
				errs[i] = fmt.Errorf("%s: %w", m, err)
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		if err == nil {
			return // one is enough: the nodes share the result
		}
	}
	logf("cannot report the result of this backup to any node, so alerts and metrics will not reflect it: %v", errors.Join(errs...))
}
