package transport

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/status"
	"github.com/contrailmq/contrail/ui/api"
)

const apiRoot = "/api/v1"

// Console returns the Cluster that has a console at server, for cmd. It prints its warnings there.
func Console(cmd *cobra.Command, server string, isTeamUser bool) Cluster {
	return &console{cmd: cmd, client: apiclient.Console{Server: server}, isTeamUser: isTeamUser}
}

type console struct {
	cmd        *cobra.Command
	client     apiclient.Console
	isTeamUser bool

	warnedOfOmitted, warnedOfBy bool
}

// get decodes the response into out. It warns once if the node cannot report on every broker group.
func (c *console) get(path string, query url.Values, out any) error {
	err := c.client.GetJSON(c.cmd.Context(), apiRoot+path, query, out)
	if c.client.Omitted != "" && !c.warnedOfOmitted {
		c.warnedOfOmitted = true
		c.client.WarnOmitted(c.cmd.ErrOrStderr())
	}
	return err
}

// post sends a request, and decodes the response into out.
func (c *console) post(path string, body, out any) error {
	return c.client.PostJSON(c.cmd.Context(), apiRoot+path, body, out)
}

// requireAll returns an error unless all broker groups are chosen, for an operation that always covers them all.
func (c *console) requireAll(in Selection) error {
	switch {
	case len(in.Chosen) == len(in.All):
		return nil
	case c.isTeamUser:
		return errors.New("--broker-group needs the Get permission on the cluster here; leave it out to use all broker groups")
	}
	return needsSecret("--broker-group")
}

func (c *console) BrokerAddr() (string, error) { return "", needsSecret(c.cmd.CommandPath()) }

func (c *console) IsTeamUser() bool { return c.isTeamUser }

// BrokerGroups reads the node's description, which unlike the cluster's is open to team users.
func (c *console) BrokerGroups() ([]inspect.BrokerGroup, error) {
	var n inspect.Node
	if err := c.client.GetJSON(c.cmd.Context(), apiRoot+"/node", nil, &n); err != nil {
		return nil, err
	}
	if len(n.Groups) == 0 {
		return nil, errors.New("the node has no broker groups yet; try again, or pass another node's address")
	}
	return n.Groups, nil
}

func (c *console) Topics(in Selection, name string) ([]inspect.Topic, error) {
	return listOrFind[inspect.Topic](c, in, "/topics", name)
}

func (c *console) ConsumerGroups(in Selection, name string) ([]inspect.Group, error) {
	return listOrFind[inspect.Group](c, in, "/groups", name)
}

// listOrFind returns the named topic or consumer group below path if it exists, or all if name is empty.
func listOrFind[T any](c *console, in Selection, path, name string) ([]T, error) {
	if err := c.requireAll(in); err != nil {
		return nil, err
	}
	if name == "" {
		var list struct{ Topics, Groups []T } // a response has one of them
		err := c.get(path, nil, &list)
		return append(list.Topics, list.Groups...), err
	}
	var found T
	err := c.get(path+"/"+url.PathEscape(name), nil, &found)
	if apiclient.Status(err) == http.StatusNotFound {
		return nil, nil
	}
	return []T{found}, err
}

func (c *console) TopicSettings(in Selection, name string) (map[string]catalog.Topic, error) {
	return storedSettings[catalog.Topic](c, in, "/topics/", name)
}

func (c *console) GroupSettings(in Selection, name string) (map[string]catalog.Group, error) {
	return storedSettings[catalog.Group](c, in, "/groups/", name)
}

func storedSettings[T any](c *console, in Selection, path, name string) (map[string]T, error) {
	if name == "" {
		return nil, errors.New("the name is empty")
	}
	var stored api.StoredSettings
	if err := c.get(path+url.PathEscape(name)+"/settings", nil, &stored); err != nil {
		return nil, err
	}
	has := map[string]T{}
	for _, broker := range manage.GroupNames(in.Chosen) {
		text, exists := stored.ByBrokerGroup[broker]
		if !exists {
			continue
		}
		var settings T
		if err := json.Unmarshal([]byte(text), &settings); err != nil {
			return nil, fmt.Errorf("%s: %w", broker, err)
		}
		has[broker] = settings
	}
	return has, nil
}

func (c *console) Apply(_ Selection, r *manage.ApplyDefinitions) (manage.ResourceChange, error) {
	return c.postBatch("/definitions/apply", r)
}

func (c *console) Delete(in Selection, r *manage.DeleteDefinitions) (manage.ResourceChange, error) {
	if err := c.requireAll(in); err != nil {
		return manage.ResourceChange{}, err
	}
	return c.postBatch("/definitions/delete", r)
}

func (c *console) postBatch(path string, batch any) (manage.ResourceChange, error) {
	var result api.ResourceChanges
	if err := c.post(path, batch, &result); err != nil {
		return manage.ResourceChange{}, err
	}
	return onlyChange(result)
}

func (c *console) ResetOffsets(in Selection, r Reset) (plan []admin.OffsetReset, err error) {
	wish := api.ResetWish{Topic: r.Topic, To: "time", Millis: r.Millis}
	switch {
	case r.Offset >= 0:
		wish.To, wish.Offset = "offset", r.Offset
	case r.Millis < 0:
		wish.To = "latest"
	case r.Millis == 0:
		wish.To = "earliest"
	}
	if r.Queue >= 0 {
		wish.QueueID = &r.Queue
	}
	path := "/groups/" + url.PathEscape(r.Group) + "/offsets/"
	var targets []api.ResetTo
	for _, wish.Broker = range manage.GroupNames(in.Chosen) {
		var part api.ResetPlan
		if err := c.post(path+"plan", wish, &part); err != nil {
			return nil, err
		}
		for _, q := range part.Queues {
			targets = append(targets, api.ResetTo{Broker: q.Broker, Topic: q.Topic, QueueID: q.QueueID, Offset: q.To})
			plan = append(plan, resetOf(&q))
		}
	}
	if len(plan) == 0 {
		return nil, fmt.Errorf("none of %v has both topic %s and consumer group %s", manage.GroupNames(in.Chosen), r.Topic, r.Group)
	}
	if r.DryRun {
		return plan, nil
	}
	return plan, c.moveOffsets(path+"reset", targets, plan)
}

func resetOf(q *api.ResetPlace) admin.OffsetReset {
	return admin.OffsetReset{BrokerGroup: q.Broker, QueueReset: service.QueueReset{QueueID: q.QueueID, Committed: q.Committed,
		To: q.To, Min: q.Min, Max: q.Max, Again: q.Again, Skipped: q.Skipped, Oldest: q.Oldest, Newest: q.Newest,
		Unsubscribed: q.Unsubscribed, Estimated: q.Estimated}}
}

// resetChunk is the number of queues in one request. The console stops a request after 15 s.
const resetChunk = 200

func (c *console) moveOffsets(path string, targets []api.ResetTo, plan []admin.OffsetReset) error {
	moved := 0
	for chunk := range slices.Chunk(targets, resetChunk) {
		var result api.ResetOutcomes
		err := c.post(path, api.ResetOffsets{Queues: chunk}, &result)
		for _, o := range result.Outcomes {
			if o.Effect != nil {
				updatePlan(plan, resetOf(o.Effect))
			}
			if o.Outcome == "moved" {
				moved++
			} else if err == nil {
				err = fmt.Errorf("%s queue %d: %s", o.Broker, o.QueueID, o.Why)
			}
		}
		if err != nil {
			return fmt.Errorf("%w (already reset in %d of %d queues)", err, moved, len(targets))
		}
	}
	return nil
}

func lettersPath(group string) string { return "/dead-letters/" + url.PathEscape(group) }

// limitQuery returns a query with a limit. The console lists at least one row.
func limitQuery(limit int) url.Values { return url.Values{"limit": {strconv.Itoa(max(limit, 1))}} }

func (c *console) DeadLetters(in *inspect.BrokerGroup, group string, offset int64, limit int) (page api.DeadLetterQueue, err error) {
	query := limitQuery(limit)
	query.Set("brokerGroup", in.Name)
	query.Set("offset", strconv.FormatInt(max(offset, 0), 10))
	err = c.get(lettersPath(group)+"/queue", query, &page)
	if apiclient.Status(err) == http.StatusNotFound {
		err = &admin.BrokerError{Code: service.CodeSubscriptionGroupMissing, Text: err.Error()}
	}
	return page, err
}

func (c *console) ResendLetter(in *inspect.BrokerGroup, group string, offset int64, r admin.Resend) (inspect.Resent, error) {
	if r.By != "" && !c.warnedOfBy {
		c.warnedOfBy = true
		c.cmd.PrintErrln("warning: --by has no effect with an API token, whose user is recorded")
	}
	var l api.ResentLetter
	var err error
	if change := r.Change; change != nil {
		request := api.ResendChanged{Broker: in.Name, Offset: offset, Again: r.Again, Tags: change.Tags, Keys: change.Keys,
			Properties: change.Properties, Remove: change.Remove}
		if change.NewBody {
			request.Body = new(base64.StdEncoding.EncodeToString(change.Body))
			request.Encoding = "base64"
		}
		err = c.post(lettersPath(group)+"/resend-changed", request, &l)
	} else {
		var all api.ResentLetters
		request := api.ResendLetters{Letters: []api.LetterRef{{Broker: in.Name, Offset: offset}}, Again: r.Again}
		err = c.post(lettersPath(group)+"/resend", request, &all)
		if len(all.Outcomes) > 0 {
			l = all.Outcomes[0]
		}
	}
	if err == nil && l.Why != "" {
		err = fmt.Errorf("%s: %s", l.Outcome, l.Why)
	}
	return inspect.Resent{Broker: l.Broker, Offset: l.Offset, Outcome: l.Outcome, At: l.At, Topic: l.Topic, CopyAt: l.CopyPosition}, err
}

func (c *console) MarkLetters(in *inspect.BrokerGroup, group string, offsets []int64) error {
	return c.post(lettersPath(group)+"/mark", api.MarkLetters{Broker: in.Name, Offsets: offsets}, new(api.Changed))
}

func (c *console) Scheduled(in Selection, limit int) (list inspect.ScheduledList, err error) {
	if err := c.requireAll(in); err != nil {
		return list, err
	}
	err = c.get("/scheduled/next", limitQuery(limit), &list)
	if limit == 0 {
		list.Messages = []inspect.Scheduled{}
	}
	return list, err
}

func (c *console) CancelScheduled(in Selection, topic, handle string) error {
	if _, err := admin.GroupOfHandle(in.Chosen, handle); err != nil {
		return err
	}
	var result api.Cancelled
	if err := c.post("/scheduled/cancel", api.CancelScheduled{Topic: topic, Handle: handle}, &result); err != nil {
		return err
	}
	if result.Outcome != service.RecallCancelled {
		return errors.New(cmp.Or(result.Text, result.Outcome))
	}
	return nil
}

func (c *console) Transactions(in Selection, of inspect.TransactionQuery, limit int) (list inspect.TransactionList, err error) {
	if err := c.requireAll(in); err != nil {
		return list, err
	}
	query := limitQuery(limit)
	query.Set("producerGroup", of.Group)
	if of.Discarded {
		query.Set("discarded", "1")
	}
	err = c.get("/transactions", query, &list)
	if limit == 0 {
		list.Halves = []inspect.Transaction{}
	}
	return list, err
}

func (c *console) Decide(in *inspect.BrokerGroup, decision string, offset, position int64) error {
	request := api.DecideTransaction{Broker: in.Name, Decision: decision, Offset: offset, Position: position}
	return c.post("/transactions/decide", request, new(api.Changed))
}

func (c *console) Status() (cluster inspect.Cluster, err error) {
	err = c.get("/cluster", nil, &cluster)
	return cluster, err
}

// QueryReplicas asks none, because their broker ports accept no token.
func (c *console) QueryReplicas(v *status.View) { v.Unasked = true }

// DefaultBrokerGroup does not choose among several, because it could choose another one than --broker does with a secret.
func (c *console) DefaultBrokerGroup() (string, error) {
	all, err := c.BrokerGroups()
	if err != nil {
		return "", err
	}
	if len(all) > 1 {
		return "", fmt.Errorf("with an API token, --broker-group must name one of %v", manage.GroupNames(all))
	}
	return all[0].Name, nil
}

func (c *console) Change(change inspect.ClusterChange) (*inspect.ChangeResult, error) {
	node := fmt.Sprint("/cluster/nodes/", change.Node)
	switch change.Kind {
	case inspect.AddGroup:
		request := api.GroupAdd{Name: change.Group, Nodes: change.Nodes, Addresses: change.Addrs}
		return nil, c.post("/cluster/groups", request, new(api.Changed))
	case inspect.DrainOf:
		return nil, c.post(node+"/drain", api.Drain{ReplaceBy: change.By}, new(api.Changed))
	case inspect.Undrain:
		return nil, c.post(node+"/undrain", api.None{}, new(api.Changed))
	}
	return nil, needsSecret(c.cmd.CommandPath())
}

func (c *console) MoveLeader(group string, member uint64) error {
	return c.post("/cluster/groups/"+url.PathEscape(group)+"/leader", api.LeaderMove{Member: member}, new(api.Changed))
}

func (c *console) UpdateMembers(group string, add, remove uint64) error {
	request := api.MembersChange{Add: add, Remove: remove}
	return c.post("/cluster/groups/"+url.PathEscape(group)+"/members", request, new(api.Changed))
}

func (c *console) ChangeRetention(change inspect.RetentionChange) (plan inspect.RetentionPlan, err error) {
	err = c.post("/cluster/retention", change, &plan)
	return plan, err
}

func (c *console) Users() ([]api.AccessUser, error) {
	var all api.Access
	err := c.get("/access", nil, &all)
	return all.Users, err
}

func (c *console) ChangeUser(name string, change UserChange) (generated string, err error) {
	if change.Secret != "" { // the API only generates secrets
		return "", needsSecret("--new-secret-file")
	}
	path := "/access/users/" + url.PathEscape(name)
	var result api.AccessChanged
	if len(change.Resources) == 0 {
		err := c.post(path, change.AccessChange, &result)
		return result.Secret, err
	}
	for i, resource := range change.Resources {
		change.Resource = resource
		err := c.post(path, change.AccessChange, &result)
		if err != nil && i > 0 {
			err = fmt.Errorf("%s: %w (already changed for %d of %d resources)", resource, err, i, len(change.Resources))
		}
		if err != nil {
			return "", err
		}
	}
	return "", nil
}
