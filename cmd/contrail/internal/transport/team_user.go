package transport

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// TeamUser returns the Cluster for a team user with a secret, given the broker port and the console of one cluster.
//
// Such a user may not read the cluster or list its topics on the broker port, so it reads from the console, which shows
// only its own resources (ADR 20). It makes its changes on the broker port where it can, because a console may be read-only.
func TeamUser(cmd *cobra.Command, addr string, findConsole func() (server string, err error)) Cluster {
	return &teamUser{brokerPort: brokerPort{cmd.Context(), admin.Client{Addr: addr}},
		console: console{cmd: cmd, isTeamUser: true}, findConsole: findConsole}
}

type teamUser struct {
	brokerPort
	// console has its address once BrokerGroups has succeeded, and every method that uses it takes a result of that.
	console     console
	findConsole func() (string, error)
	visible     map[string]bool // whether the user may see a topic; nil until it is needed
}

func (t *teamUser) IsTeamUser() bool { return true }

func (t *teamUser) BrokerGroups() (all []inspect.BrokerGroup, err error) {
	if t.console.client.Server == "" {
		t.console.client.Server, err = t.findConsole()
	}
	if err == nil {
		all, err = t.console.BrokerGroups()
	}
	if err != nil {
		return nil, fmt.Errorf("a user without the Get permission on the cluster needs the console (--server) for this command: %w", err)
	}
	if len(all) == 1 && len(all[0].Members) == 1 { // as in admin.Client.Reachable
		all[0].Members[0].Addr = t.Addr
	}
	return all, nil
}

func (t *teamUser) Topics(in Selection, name string) ([]inspect.Topic, error) {
	return t.console.Topics(in, name)
}

func (t *teamUser) ConsumerGroups(in Selection, name string) ([]inspect.Group, error) {
	return t.console.ConsumerGroups(in, name)
}

func (t *teamUser) TopicSettings(in Selection, name string) (map[string]catalog.Topic, error) {
	return t.console.TopicSettings(in, name)
}

func (t *teamUser) Scheduled(in Selection, limit int) (inspect.ScheduledList, error) {
	return t.console.Scheduled(in, limit)
}

func (t *teamUser) Transactions(in Selection, of inspect.TransactionQuery, limit int) (inspect.TransactionList, error) {
	return t.console.Transactions(in, of, limit)
}

func (t *teamUser) Decide(in *inspect.BrokerGroup, decision string, offset, position int64) error {
	return t.console.Decide(in, decision, offset, position)
}

func (t *teamUser) Apply(in Selection, r *manage.ApplyDefinitions) (manage.ResourceChange, error) {
	if extendsTopic := len(r.Topics) > 0 && r.Mode == manage.ModeUpdate; extendsTopic {
		return t.console.Apply(in, r) // that copies consumer groups, which may be other teams'
	}
	return t.brokerPort.Apply(in, r)
}

func (t *teamUser) Delete(in Selection, r *manage.DeleteDefinitions) (manage.ResourceChange, error) {
	if len(r.Topics) > 0 {
		return t.console.Delete(in, r) // only the console knows whether other teams are consuming the topic
	}
	return t.brokerPort.Delete(in, r)
}

// DeadLetters reads from the broker port, where nothing is masked.
func (t *teamUser) DeadLetters(in *inspect.BrokerGroup, group string, offset int64, limit int) (api.DeadLetterQueue, error) {
	page, err := t.brokerPort.DeadLetters(in, group, offset, limit)
	if err == nil {
		err = t.dropHidden(in, group, &page)
	}
	if err == nil {
		t.addBusinessIDs(in, group, page.Letters)
	}
	return page, err
}

// dropHidden removes the dead letters of the topics that the user may not see.
func (t *teamUser) dropHidden(in *inspect.BrokerGroup, group string, page *api.DeadLetterQueue) error {
	if t.visible == nil {
		topics, err := t.console.Topics(Selection{}, "")
		if err != nil {
			return err
		}
		t.visible = map[string]bool{}
		for _, topic := range topics {
			t.visible[topic.Name] = true
		}
	}
	for _, d := range page.Letters {
		if _, known := t.visible[d.Topic]; known {
			continue
		}
		// The topic is hidden or deleted. The console shows its dead letter only in the second case, and unlike the broker
		// port it records no denial.
		shown, err := t.console.DeadLetters(in, group, d.Offset, 1)
		if err != nil {
			return err
		}
		t.visible[d.Topic] = slices.ContainsFunc(shown.Letters, func(s inspect.DeadLetter) bool { return s.Offset == d.Offset })
	}
	all := len(page.Letters)
	page.Letters = slices.DeleteFunc(page.Letters, func(d inspect.DeadLetter) bool { return !t.visible[d.Topic] })
	page.HiddenTopics = len(page.Letters) < all
	return nil
}

// addBusinessIDs adds the IDs of the dead letters without keys, which only the console knows. The list is useful without
// them, so a failure is ignored.
func (t *teamUser) addBusinessIDs(in *inspect.BrokerGroup, group string, letters []inspect.DeadLetter) {
	if !slices.ContainsFunc(letters, func(d inspect.DeadLetter) bool { return d.Keys == "" }) {
		return
	}
	first, last := letters[0].Offset, letters[len(letters)-1].Offset
	page, _ := t.console.DeadLetters(in, group, first, int(last-first+1))
	for _, shown := range page.Letters {
		if i := slices.IndexFunc(letters, func(d inspect.DeadLetter) bool { return d.Offset == shown.Offset }); i >= 0 {
			letters[i].BusinessID = shown.BusinessID
		}
	}
}
