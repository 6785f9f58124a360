package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/rocketmq"
)

// takeover is what `import` is to do.
type takeover struct {
	*target
	from                  rocketmq.Cluster
	accessKey, secretFile string
	apply                 bool
}

// taken is what became of a topic or consumer group of the other cluster.
type taken struct {
	Kind     string `json:"kind"`
	Name     string `json:"name"`
	Outcome  string `json:"outcome"`
	Settings string `json:"settings"`
	Note     string `json:"note"`
}

// Outcomes.
const (
	isNew   = "new"
	made    = "made"
	isHere  = "here already"
	leftOut = "left out"
	failed  = "refused"
	notTold = "not told"
)

func importCommand() *cobra.Command {
	t := &takeover{target: &target{}}
	c := &cobra.Command{
		Use:   "import",
		Short: "Take over the topics, consumer groups and users of a RocketMQ cluster, with their settings",
		Args:  asUsed,
		Long:  "Without --yes nothing is changed here, and nothing ever in the other cluster. What is here already stays as it is. Settings of the brokers are compared, and changed in a node's file. Messages and offsets are not copied: docs/moving.md tells how clients move without losing any.",
		RunE:  func(cmd *cobra.Command, _ []string) error { return t.run(cmd.OutOrStdout()) },
	}
	f := c.Flags()
	t.place(f)
	t.form(f)
	f.StringVar(&t.from.NameServers, "from", "",
		"the other cluster's name servers, such as 10.0.0.1:9876;10.0.0.2:9876")
	f.StringVar(&t.from.Name, "from-cluster", "", "its name, where those name servers have several")
	f.StringVar(&t.accessKey, "from-access-key", "", "user as which it is asked, where it has access control")
	f.StringVar(&t.secretFile, "from-secret-file", "", "file with that user's secret")
	f.BoolVar(&t.apply, "yes", false, "do it")
	return c
}

func (t *takeover) run(out io.Writer) error {
	if t.from.NameServers == "" {
		return errors.New("--from is needed: the other cluster's name servers")
	}
	if (t.accessKey == "") != (t.secretFile == "") {
		return errors.New("--from-access-key and --from-secret-file belong together")
	}
	if t.accessKey != "" {
		secret, err := config.ReadSecret(t.secretFile)
		if err != nil {
			return fmt.Errorf("--from-secret-file: %w", err)
		}
		t.from.As = wire.Credentials{AccessKey: t.accessKey, SecretKey: secret}
	}
	chosen, err := t.chosen()
	if err != nil {
		return err
	}
	here, err := t.here()
	if err != nil {
		return err
	}
	there, err := t.from.Settings()
	if err != nil {
		return err
	}
	var done []taken
	// first: consumers must be known, with their limits, when messages come
	for _, name := range slices.Sorted(maps.Keys(there.Groups)) {
		done = append(done, t.group(name, &there, &here, chosen))
	}
	for _, name := range slices.Sorted(maps.Keys(there.Topics)) {
		done = append(done, t.topic(name, &there, &here, chosen))
	}
	done = append(done, orWhyNot("user", t.users)...)
	done = append(done, orWhyNot("setting", func() ([]taken, error) { return t.settings(chosen) })...)
	return t.tell(out, done)
}

// orWhyNot tells an error in its line: what was made before is told all the same.
func orWhyNot(kind string, take func() ([]taken, error)) []taken {
	all, err := take()
	if err != nil {
		all = append(all, taken{Kind: kind, Name: "all", Outcome: notTold, Note: err.Error()})
	}
	return all
}

// here is what this cluster's broker groups have.
func (t *takeover) here() (rocketmq.Settings, error) {
	all := rocketmq.NewSettings()
	groups, err := t.Groups(nil)
	for i := range groups {
		if err == nil {
			err = all.Add(groups[i].Name,
				func(code int32) ([]byte, error) { return admin.AskGroup(&groups[i], code, nil) })
		}
	}
	return all, err
}

func (t *takeover) group(name string, there, here *rocketmq.Settings, in []inspect.BrokerGroup) taken {
	c := there.Groups[name]
	r := taken{Kind: "consumer group", Name: name, Settings: groupWords(&c.Is), Note: differences(c.Differ)}
	is := c.Is
	if had := here.Groups[name]; had != nil {
		is, in = had.Is, r.isHere(groupWords(&had.Is), had.In, in)
	}
	t.make(&r, in, func(g *inspect.BrokerGroup) error { return admin.PutGroup(g, &is) })
	return r
}

func (t *takeover) topic(name string, there, here *rocketmq.Settings, in []inspect.BrokerGroup) taken {
	c := there.Topics[name]
	r := taken{Kind: "topic", Name: name, Settings: topicWords(&c.Is), Note: differences(c.Differ)}
	had, is := here.Topics[name], c.Is
	if there.Static[name] {
		r.Note = strings.TrimPrefix(r.Note+"; static there, an ordinary topic here", "; ")
	}
	switch {
	case had != nil:
		is, in = had.Is, r.isHere(topicWords(&had.Is), had.In, in)
	case here.Own[name]:
		r.Outcome, r.Note = leftOut, "a topic of the broker has this name here"
		return r
	case !slices.Contains(messageTypes, messageType(&is)):
		r.Outcome, r.Note = leftOut, "topics of this type are not served here"
		return r
	case is.ReadQueues < is.WriteQueues:
		is.ReadQueues = is.WriteQueues
		r.Note = strings.TrimPrefix(r.Note+"; all queues are read here", "; ")
	}
	t.make(&r, in, func(g *inspect.BrokerGroup) error { return admin.PutTopic(g, is, admin.Queues{}) })
	return r
}

func differences(any bool) string {
	if any {
		return "the brokers there differ in it"
	}
	return ""
}

// isHere says that a part of the broker groups has it, and gives the others: they get it as it is here.
func (r *taken) isHere(settings string, has []string, in []inspect.BrokerGroup) (without []inspect.BrokerGroup) {
	r.Outcome, r.Note = isHere, ""
	if settings != r.Settings {
		r.Note = "with other settings: " + settings
	}
	for i := range in {
		if !slices.Contains(has, in[i].Name) {
			without = append(without, in[i])
		}
	}
	if len(without) > 0 {
		r.Note = fmt.Sprintf("in %s only, with %s", strings.Join(has, ", "), settings)
	}
	return without
}

// make makes it in each of some broker groups, if that is asked for.
func (t *takeover) make(r *taken, in []inspect.BrokerGroup, put func(*inspect.BrokerGroup) error) {
	if len(in) == 0 {
		return
	}
	r.Outcome = isNew
	if !t.apply {
		return
	}
	r.Outcome = made
	for i := range in {
		if err := put(&in[i]); err != nil {
			r.Outcome, r.Note = failed, fmt.Sprintf("%s: %v", in[i].Name, err)
			return
		}
	}
}

// outcomes is how many had each.
func outcomes(count map[string]int) string {
	var sums []string
	for _, outcome := range []string{isNew, made, isHere, leftOut, failed, otherHere, notTold} {
		if n := count[outcome]; n > 0 {
			sums = append(sums, fmt.Sprintf("%d %s", n, outcome))
		}
	}
	return strings.Join(sums, ", ")
}

func (t *takeover) tell(out io.Writer, done []taken) error {
	own, users, settings := map[string]int{}, map[string]int{}, map[string]int{}
	for _, r := range done {
		switch r.Kind {
		case "user":
			users[r.Outcome]++
		case "setting":
			settings[r.Outcome]++
		default:
			own[r.Outcome]++
		}
	}
	head := "topics and consumer groups: " + cmp.Or(outcomes(own), "the other cluster has none of its users")
	if len(users) > 0 {
		head += "; users: " + outcomes(users)
	}
	if len(settings) > 0 {
		head += "; settings of the brokers: " + outcomes(settings)
	}
	if !t.apply {
		head += ". Nothing is changed: give --yes to do it."
	}
	err := t.show(out, append([]taken{}, done...), head, func(out io.Writer) {
		line(out, "", "NAME", "", "SETTINGS THERE", "")
		for _, r := range done {
			line(out, r.Kind, r.Name, r.Outcome, r.Settings, r.Note)
		}
	})
	if n := own[failed] + users[failed]; err == nil && n > 0 {
		err = fmt.Errorf("%d of %d were refused; what was made stays, and import can be given again", n,
			len(done)-len(settings))
	}
	return err
}
