package transport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
	"github.com/contrailmq/contrail/ui/api"
)

// BrokerPort returns the Cluster that has a broker port at addr.
func BrokerPort(ctx context.Context, addr string) Cluster {
	return &brokerPort{ctx, admin.Client{Addr: addr}}
}

type brokerPort struct {
	ctx context.Context // of the command
	admin.Client
}

func (p *brokerPort) BrokerAddr() (string, error) { return p.Addr, nil }

func (p *brokerPort) IsTeamUser() bool { return false }

func (p *brokerPort) BrokerGroups() ([]inspect.BrokerGroup, error) { return p.Groups(nil) }

// gather sends a request to each chosen broker group, and passes the decoded responses to add. It skips a broker group
// that does not know the request's consumer group.
func gather[T any](in Selection, code int32, add func(T), fields ...rpc.Field) error {
	for i := range in.Chosen {
		b, err := admin.RequestGroup(&in.Chosen[i], code, nil, fields...)
		if r, ok := errors.AsType[*admin.BrokerError](err); ok && r.Code == service.CodeSubscriptionGroupMissing {
			continue
		}
		var part T
		if err == nil {
			err = json.Unmarshal(b, &part)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", in.Chosen[i].Name, err)
		}
		add(part)
	}
	return nil
}

func (p *brokerPort) Topics(in Selection, name string) ([]inspect.Topic, error) {
	var all []inspect.Topic
	add := func(part []inspect.Topic) { all = append(all, part...) }
	err := gather(in, wire.InspectTopics, add, rpc.Field{Name: "topic", Value: name})
	return manage.Merged(all, func(t *inspect.Topic) string { return t.Name }, manage.AddTopic), err
}

func (p *brokerPort) ConsumerGroups(in Selection, name string) (all []inspect.Group, err error) {
	if name == "" {
		err = gather(in, wire.InspectGroups, func(part []inspect.Group) { all = append(all, part...) })
	} else {
		add := func(part inspect.Group) { all = append(all, part) }
		err = gather(in, wire.InspectGroup, add, rpc.Field{Name: "consumerGroup", Value: name})
	}
	return manage.Merged(all, func(g *inspect.Group) string { return g.Name }, manage.AddGroup), err
}

func (p *brokerPort) TopicSettings(in Selection, name string) (map[string]catalog.Topic, error) {
	has, _, err := admin.TopicSettings(in.Chosen, name)
	return has, err
}

func (p *brokerPort) GroupSettings(in Selection, name string) (map[string]catalog.Group, error) {
	has, _, err := admin.ConsumerSettings(in.Chosen, name)
	return has, err
}

// plannedBrokers shows package manage the given broker groups, and only the topic or consumer group that a command
// names. A user need not have the right to list the others. The brokers enforce their limits and reserved names themselves.
type plannedBrokers struct {
	*admin.Client
	brokerGroups []inspect.BrokerGroup
	applying     *manage.ApplyDefinitions
}

func (b plannedBrokers) Groups([]string) ([]inspect.BrokerGroup, error) { return b.brokerGroups, nil }

func (b plannedBrokers) Catalog(in *inspect.BrokerGroup, _ []string) (found manage.Catalog, err error) {
	if len(b.applying.Topics) > 0 {
		found.Topics, err = lookUp(in, b.applying.Topics[0].Name, admin.TopicSettings)
	} else {
		found.Groups, err = lookUp(in, b.applying.Groups[0].Name, admin.ConsumerSettings)
	}
	return found, err
}

// lookUp returns the settings that a broker group has for a name, as a table of a manage.Catalog.
func lookUp[T any](in *inspect.BrokerGroup, name string,
	read func([]inspect.BrokerGroup, string) (map[string]T, string, error)) (map[string]T, error) {
	has, source, err := read([]inspect.BrokerGroup{*in}, name)
	if source == "" {
		return nil, err
	}
	return map[string]T{name: has[source]}, nil
}

func (p *brokerPort) Apply(in Selection, r *manage.ApplyDefinitions) (manage.ResourceChange, error) {
	brokers := plannedBrokers{Client: &p.Client, brokerGroups: in.All, applying: r}
	steps, err := manage.Manager{Brokers: brokers, SeesGroupTopics: true}.PlanApply(r)
	if err != nil {
		return manage.ResourceChange{}, err
	}
	return p.run(manage.Applying(&registry.State{}, r, steps))
}

func (p *brokerPort) Delete(in Selection, r *manage.DeleteDefinitions) (manage.ResourceChange, error) {
	brokers := plannedBrokers{Client: &p.Client, brokerGroups: in.Chosen}
	steps, err := manage.Manager{Brokers: brokers}.PlanDelete(r)
	if err != nil {
		return manage.ResourceChange{}, err
	}
	return p.run(manage.Deleting(&registry.State{}, r, steps))
}

// run validates a batch, and applies it unless it is a dry run. The batch was planned with an empty registry, so it has no
// edits to save. The brokers check the permissions, and forget the description of a deleted name.
func (p *brokerPort) run(b *manage.Batch) (manage.ResourceChange, error) {
	failure := b.Validate(func(*manage.Step) error { return nil })
	if failure == "" && !b.DryRun {
		failure = b.Run(p.ctx, nil)
	}
	return onlyChange(api.ResourceChanges{Changes: []manage.ResourceChange{b.Steps[0].ResourceChange}, Error: failure})
}

func (p *brokerPort) ResetOffsets(in Selection, r Reset) ([]admin.OffsetReset, error) {
	fields := admin.ResetFields(r.Group, r.Topic, r.Queue, r.Millis, r.Offset)
	plan, affected, err := p.PreviewReset(in.Chosen, fields)
	if err != nil || r.DryRun {
		return plan, err
	}
	for i := range affected {
		effect, err := admin.Reset(&affected[i], fields)
		if err != nil {
			return nil, fmt.Errorf("%s: %w (already reset in %d of %d broker groups)", affected[i].Name, err, i, len(affected))
		}
		updatePlan(plan, effect...)
	}
	return plan, nil
}

func (p *brokerPort) DeadLetters(in *inspect.BrokerGroup, group string, offset int64, limit int) (api.DeadLetterQueue, error) {
	var list inspect.DeadLetterList
	b, err := admin.RequestGroup(in, wire.DeadLetters, nil, rpc.Field{Name: "consumerGroup", Value: group},
		admin.Number("offset", offset), admin.Number("limit", limit))
	if err == nil {
		err = json.Unmarshal(b, &list)
	}
	page := api.DeadLetterQueue{Total: list.End - list.First, End: list.End, Next: list.End, Letters: list.Letters,
		DeletesAt: list.DeletesAt}
	if n := len(list.Letters); n > 0 {
		page.Next = list.Letters[n-1].Offset + 1
	}
	return page, err
}

func (p *brokerPort) ResendLetter(in *inspect.BrokerGroup, group string, offset int64, r admin.Resend) (inspect.Resent, error) {
	return admin.ResendLetter(in, group, offset, r)
}

func (p *brokerPort) MarkLetters(in *inspect.BrokerGroup, group string, offsets []int64) error {
	return admin.MarkLetters(in, group, offsets)
}

func (p *brokerPort) Scheduled(in Selection, limit int) (inspect.ScheduledList, error) {
	all := inspect.ScheduledList{Messages: []inspect.Scheduled{}}
	err := gather(in, wire.Scheduled, all.Add, admin.Number("limit", limit))
	return all, err
}

func (p *brokerPort) CancelScheduled(in Selection, topic, handle string) error {
	return admin.CancelScheduled(in.Chosen, topic, handle)
}

func (p *brokerPort) Transactions(in Selection, of inspect.TransactionQuery, limit int) (inspect.TransactionList, error) {
	all := inspect.TransactionList{Halves: []inspect.Transaction{}}
	err := gather(in, wire.Transactions, all.Add, rpc.Field{Name: "producerGroup", Value: of.Group},
		rpc.Field{Name: "discarded", Value: strconv.FormatBool(of.Discarded)}, admin.Number("limit", limit))
	return all, err
}

func (p *brokerPort) Decide(in *inspect.BrokerGroup, decision string, offset, position int64) error {
	return admin.Decide(in, decision, offset, position)
}

func (p *brokerPort) Status() (inspect.Cluster, error) { return p.Cluster() }

func (p *brokerPort) QueryReplicas(v *status.View) { v.QueryOthers() }

// DefaultBrokerGroup returns the one that the port belongs to.
func (p *brokerPort) DefaultBrokerGroup() (string, error) {
	var g inspect.BrokerGroup
	if err := p.get(wire.BrokerGroupInfo, &g); err != nil {
		return "", fmt.Errorf("--broker %s: %w", p.Addr, err)
	}
	return g.Name, nil
}

func (p *brokerPort) Change(c inspect.ClusterChange) (*inspect.ChangeResult, error) {
	return p.ChangeWithResult(c)
}

// get sends a request without fields to the port, and decodes the response into out.
func (p *brokerPort) get(code int32, out any) error {
	b, err := admin.Do(p.Addr, code, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, out)
}
