package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/cmd/contrail/internal/provision"
)

const (
	definitionsRetry     = 500 * time.Millisecond
	definitionsWarnEvery = 30 * time.Second // also before the first warning, because a new cluster has no leaders yet
	maxLoggedDefinitions = 20
)

// startDefinitions creates the topics and groups of definitionsFile, and retries in the background until it succeeds. A
// single node makes its first attempt at once, so that they exist when it logs that it is ready.
func (n *node) startDefinitions(ctx context.Context) {
	d := n.conf.Definitions
	if len(d.Topics)+len(d.Groups) == 0 {
		return
	}
	client := n.consoleOperator().Client
	client.By = provision.Actor
	job := &provision.Job{Definitions: d, Manager: client.Manager(), Registry: &n.objects}
	n.provisioning.Store(true)
	if n.groups.Net == nil && n.createDefinitions(ctx, job) == nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for warned := time.Now(); ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(definitionsRetry):
			}
			err := n.createDefinitions(ctx, job)
			if err == nil {
				return
			}
			if time.Since(warned) > definitionsWarnEvery {
				warned = time.Now()
				n.provisioning.Store(!n.hadLog) // a broker group that is down must not stall a rolling restart
				n.log.Warn("cannot apply definitionsFile yet; will retry", "err", err)
			}
		}
	}()
	// Shutdown does not wait for a request in flight, which would delay the transfer of leadership.
	n.stops.AddFunc(cancel)
}

func (n *node) createDefinitions(ctx context.Context, job *provision.Job) error {
	result, err := job.Run(ctx)
	for i := range result.Created {
		n.auditDefinition(&result.Created[i])
	}
	if err != nil {
		return err
	}
	for _, c := range result.Skipped[:min(len(result.Skipped), maxLoggedDefinitions)] {
		if c.Error != "" {
			n.log.Warn("skipped an entry of definitionsFile", "kind", c.Kind, "name", c.Name, "err", c.Error)
			continue
		}
		var differences []string
		for _, s := range c.Settings {
			differences = append(differences, fmt.Sprintf("%s is '%s' instead of '%s'", s.Name, s.From, s.To))
		}
		n.log.Warn("an entry of definitionsFile exists with other settings; use contrail apply to change it",
			"kind", c.Kind, "name", c.Name, "differences", strings.Join(differences, ", "))
	}
	n.log.Info("applied definitionsFile", "file", n.conf.DefinitionsFile, "created", len(result.Created), "skipped", len(result.Skipped))
	n.provisioning.Store(false)
	return nil
}

func (n *node) auditDefinition(c *manage.ResourceChange) {
	r := audit.Record{Kind: audit.KindChange, Action: c.Kind + "." + c.Action, Resource: audit.Resource(c.Kind, c.Name),
		Outcome: audit.OK, Via: audit.ViaNode}
	for _, s := range c.Settings {
		r.Changes = append(r.Changes, audit.Change{Name: s.Name, Before: s.From, After: s.To})
	}
	if c.Error != "" {
		r.Outcome, r.Reason = audit.Unknown, c.Error
	}
	r.Detail("brokerGroups", strings.Join(c.Applied, ", "))
	r.Detail("file", n.conf.DefinitionsFile)
	n.audit.Add(r)
}
