// Package transport is the one interface from commands to a cluster, whichever port their credentials allow (ADR 28).
//
// [BrokerPort] serves a user with a secret, [Console] an API token, and [TeamUser] a user who may not read the whole
// cluster. Package connect chooses one before a command runs. All three return the same types, and package manage plans
// their changes to topics and consumer groups, so a command's output does not depend on the choice.
//
// A Cluster serves one command, and is not safe for concurrent use. The package starts no goroutines.
package transport

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
	"github.com/contrailmq/contrail/ui/api"
)

// A Cluster carries out the requests of a command.
type Cluster interface {
	// BrokerAddr returns the address of the broker port, for a command that the API has no operation for.
	BrokerAddr() (string, error)
	// IsTeamUser reports whether results leave out what the user may not see.
	IsTeamUser() bool
	// BrokerGroups returns all broker groups.
	BrokerGroups() ([]inspect.BrokerGroup, error)

	Definitions
	Messages
	Topology
	Users
}

// Definitions reads and changes topics and consumer groups.
type Definitions interface {
	// Topics returns the named topic with its queues if it exists, or all topics if name is empty.
	Topics(in Selection, name string) ([]inspect.Topic, error)
	// ConsumerGroups is like Topics.
	ConsumerGroups(in Selection, name string) ([]inspect.Group, error)
	// TopicSettings returns a topic's settings in each of the selected broker groups that has it.
	TopicSettings(in Selection, name string) (map[string]catalog.Topic, error)
	// GroupSettings is like TopicSettings.
	GroupSettings(in Selection, name string) (map[string]catalog.Group, error)
	// Apply creates or changes the one topic or consumer group in r, or previews that. r names its broker groups.
	Apply(in Selection, r *manage.ApplyDefinitions) (manage.ResourceChange, error)
	// Delete deletes the one topic or consumer group in r, or previews that.
	Delete(in Selection, r *manage.DeleteDefinitions) (manage.ResourceChange, error)
	// ResetOffsets returns the effect of a reset on each queue.
	ResetOffsets(in Selection, r Reset) ([]admin.OffsetReset, error)
}

// Messages lists and resolves dead letters, scheduled messages and transactions.
type Messages interface {
	// DeadLetters reads up to limit dead letters from an offset. An unknown consumer group yields an *admin.BrokerError.
	DeadLetters(in *inspect.BrokerGroup, group string, offset int64, limit int) (api.DeadLetterQueue, error)
	ResendLetter(in *inspect.BrokerGroup, group string, offset int64, r admin.Resend) (inspect.Resent, error)
	MarkLetters(in *inspect.BrokerGroup, group string, offsets []int64) error
	Scheduled(in Selection, limit int) (inspect.ScheduledList, error)
	CancelScheduled(in Selection, topic, handle string) error
	Transactions(in Selection, of inspect.TransactionQuery, limit int) (inspect.TransactionList, error)
	Decide(in *inspect.BrokerGroup, decision string, offset, position int64) error
}

// Topology shows and changes nodes, broker groups and the cluster's retention.
type Topology interface {
	// Status returns the cluster as one node sees it.
	Status() (inspect.Cluster, error)
	// QueryReplicas adds the reports of the other replicas to v, or notes that they cannot be asked.
	QueryReplicas(v *status.View)
	// DefaultBrokerGroup returns the broker group that a change applies to if the user names none.
	DefaultBrokerGroup() (string, error)
	// Change, MoveLeader, UpdateMembers and ChangeRetention are like the methods of admin.Client.
	Change(c inspect.ClusterChange) (*inspect.ChangeResult, error)
	MoveLeader(group string, member uint64) error
	UpdateMembers(group string, add, remove uint64) error
	ChangeRetention(c inspect.RetentionChange) (inspect.RetentionPlan, error)
}

// Users lists and changes users.
type Users interface {
	Users() ([]api.AccessUser, error)
	// ChangeUser returns the user's new secret if it has generated one.
	ChangeUser(name string, c UserChange) (generated string, err error)
}

// A UserChange is like api.AccessChange, but can have several resources and a given secret.
type UserChange struct {
	api.AccessChange
	Resources []string
	Secret    string // generated if empty
}

// A Selection holds the broker groups that a command works on.
type Selection struct{ All, Chosen []inspect.BrokerGroup }

// Select returns the named broker groups of c, or all if names is empty.
func Select(c Cluster, names []string) (in Selection, err error) {
	in.All, err = c.BrokerGroups()
	if err != nil {
		return in, err
	}
	in.Chosen, err = admin.Select(in.All, slices.Compact(slices.Sorted(slices.Values(names))))
	return in, err
}

// Widened returns the selection of all broker groups.
func (s Selection) Widened() Selection { return Selection{All: s.All, Chosen: s.All} }

// A Reset moves a consumer group's offsets in one topic. Queue, Millis and Offset are as for admin.ResetFields.
type Reset struct {
	Group, Topic   string
	Queue          int32
	Millis, Offset int64
	DryRun         bool
}

// ErrNeedsSecret reports that a command got an API token, but can work only through the broker port.
var ErrNeedsSecret = errors.New("needs a user's secret, because it uses the broker port, which does not accept API tokens")

// needsSecret returns ErrNeedsSecret for a command or a flag.
func needsSecret(what string) error {
	return fmt.Errorf("%s %w; pass --access-key and --secret-file", what, ErrNeedsSecret)
}

// onlyChange returns the result of a batch with one entry, and an error if it is invalid or has failed.
func onlyChange(result api.ResourceChanges) (manage.ResourceChange, error) {
	if len(result.Changes) != 1 {
		return manage.ResourceChange{}, errors.New(cmp.Or(result.Error, "the response has no result"))
	}
	c := result.Changes[0]
	reason := cmp.Or(c.Error, result.Error)
	if reason == "" {
		return c, nil
	}
	if len(c.Applied) > 0 {
		reason += fmt.Sprintf(" (already done in %d of %d broker groups)", len(c.Applied), len(c.Applied)+len(c.Pending))
	}
	return c, fmt.Errorf("%s %.127s: %s", c.Kind, c.Name, reason)
}

// updatePlan replaces the rows of a plan with the actual results, because the group may have consumed more since the preview.
func updatePlan(plan []admin.OffsetReset, effect ...admin.OffsetReset) {
	for _, e := range effect {
		isSameQueue := func(p admin.OffsetReset) bool { return p.BrokerGroup == e.BrokerGroup && p.QueueID == e.QueueID }
		if i := slices.IndexFunc(plan, isSameQueue); i >= 0 {
			plan[i] = e
		}
	}
}
