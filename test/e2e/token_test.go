package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/test/harness"
)

// token returns a function that runs commands with a new API token, and only the address in the command.
func (n *guardedNode) token(flags string) func(command string) (string, error) {
	token := regexp.MustCompile(`contrail_\w+`).FindString(n.admin("token create robot " + flags))
	return func(command string) (string, error) {
		cmd := exec.Command(harness.Binary(n.t), strings.Fields(command)...)
		cmd.Env = append(os.Environ(), "CONTRAIL_API_TOKEN="+token)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
}

// hasDenial reports whether the audit log has a denial. It creates a topic to know when the earlier records are stored.
func (n *guardedNode) hasDenial(topic string) bool {
	n.admin("topic create " + topic)
	var log string
	testenv.Await(n.t, "the last audit record", func() error {
		log = n.admin("audit --limit 1000 --output json")
		return harness.Unless(strings.Contains(log, topic), "got %s", log)
	})
	return strings.Contains(log, `"denied"`)
}

// fill creates dead letters, a scheduled message and an open transaction for the team pay. It returns the flags that name the last.
func (n *guardedNode) fill() (transaction string) {
	n.admin("team set pay --topic pay-* --group pay-*", "user create ann --team pay --new-secret-file "+n.secret,
		"topic create pay-t --queues 2", "topic create other", "group create pay-g --max-retries 3", "produce pay-t later --delay 1h")
	do := n.client()
	send := func(topic, sysFlag, properties string) string {
		f := do(wire.SendMessage, "body", "producerGroup", "p", "topic", topic, "queueId", "1", "sysFlag", sysFlag, "properties", properties)
		_, position, _ := message.ParseOffsetID(f.String("msgId"))
		return fmt.Sprint(position)
	}
	for _, topic := range []string{"pay-t", "other", "pay-t", "pay-t"} {
		do(wire.SendMessageBack, "", "group", "pay-g", "delayLevel", "-1", "offset", send(topic, "0", "KEYS\x01k\x02"))
	}
	n.admin("group reset-offset pay-g --topic pay-t --to earliest --yes")
	// The broker must not check the transaction during the test, because a check changes what "txn list" prints.
	const noCheck = "CHECK_IMMUNITY_TIME_IN_SECONDS\x013600\x02"
	return "--offset 0 --position " + send("pay-t", "4", "TRAN_MSG\x01true\x02PGROUP\x01p\x02UNIQ_KEY\x01half\x02"+noCheck)
}

// asNull hides the one difference between the two ports' JSON: with a secret, an empty list may be null, as in the releases.
var asNull = strings.NewReplacer("[]", "null", "{}", "null").Replace

// A token with either address produces the same output as a secret.
func TestTokenRunsEverydayCommands(t *testing.T) {
	t.Parallel()
	n := startGuarded(t)
	transaction := n.fill()
	admin, ann, reader := n.token(""), n.token("--user ann"), n.token("--read-only")
	server, broker := " --server http://"+n.Console, " --broker "+n.Broker
	commands := []string{"topic delete pay-t", "group delete pay-g", "topic create pay-t", "group create pay-g",
		"topic list --broker-group broker-a", "topic create pay-t --broker-group broker-a"}
	for _, c := range []string{"topic list", "topic show pay-t", "group list --all", "group show pay-g", "dlq list", "dlq list pay-g",
		"dlq list pay-g --limit 1 --offset 1", "dlq list pay-g --limit 0", "dlq list pay-g --reason timeout", "schedule list",
		"schedule list --limit 0", "txn list", "txn list --limit 0",
		"group reset-offset pay-g --topic pay-t --to latest", "group reset-offset pay-g --topic pay-t --queue 1 --offset 2"} {
		commands = append(commands, c, c+" --output json")
	}
	for user, run := range map[string]func(string) (string, error){"admin": admin, "ann": ann} {
		for i, c := range commands {
			want, wantErr := n.try(user, c+[]string{server, ""}[i/2%2], "")
			if got, err := run(c + []string{broker, server}[i%2]); err != nil || wantErr != nil || asNull(got) != asNull(want) {
				t.Errorf("%s as %s: the token got %v and\n%s\nthe secret got %v and\n%s", c, user, err, got, wantErr, want)
			}
		}
	}
	for _, c := range []string{"topic delete %DLQ%pay-g --yes", "topic delete %RETRY%pay-g --yes", "topic delete TBW102 --yes",
		"group delete none --yes"} {
		want, wantErr := n.try("admin", c, "")
		if got, err := admin(c + server); err == nil || wantErr == nil || got != want {
			t.Errorf("%s: the token got %v and\n%s\nthe secret got %v and\n%s", c, err, got, wantErr, want)
		}
	}
	if out := n.admin("dlq list pay-g"); !strings.Contains(out, "4 dead letters") {
		t.Errorf("after the rejected deletions:\n%s", out)
	}
	var scheduled struct{ Messages []inspect.Scheduled }
	if err := json.Unmarshal([]byte(n.admin("schedule list --output json")), &scheduled); err != nil || len(scheduled.Messages) != 1 {
		t.Fatal(scheduled, err)
	}
	for _, c := range [][2]string{
		{"topic create pay-u --queues 3 --type FIFO", n.admin("topic create twin --queues 3 --type FIFO")},
		{"group create pay-h --max-retries 2", n.admin("group create twin --max-retries 2")},
		{"group reset-offset pay-g --topic pay-t --to latest --yes", ""},
		{"group show pay-g --output json", `"committed":3`},
		{"dlq resend pay-g 0 --output json", `"outcome":"resent"`},
		{"dlq resend pay-g 0 --output json", `"outcome":"already"`},
		{"dlq resend pay-g 2 --tag fixed --output json", `"outcome":"resent"`},
		{"schedule cancel pay-t " + scheduled.Messages[0].Handle, ""},
		{"schedule list --output json", `"pending":0`},
		{"txn commit " + transaction, ""},
		{"txn list --output json", `"open":0`},
		{"topic delete pay-u --yes", ""},
		{"group delete pay-h --yes", ""},
	} {
		_, want, found := strings.Cut(c[1], "twin")
		if !found {
			want = c[1]
		}
		if out, err := ann(c[0] + broker); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v and\n%s\nwant %s", c[0], err, out, want)
		}
	}
	if out := n.admin("topic list") + n.admin("group list"); strings.Contains(out, "pay-u") || strings.Contains(out, "pay-h") {
		t.Errorf("after the deletions:\n%s", out)
	}
	for _, c := range []string{"cluster status", "cluster status --output json", "dlq list pay-g", "group show pay-g"} {
		if out, err := reader(c + server); err != nil || !strings.Contains(out, "broker-a") {
			t.Errorf("%s: %v\n%s", c, err, out)
		}
	}
	// Times and counters differ between two requests, so only the fields and the types of their values are compared.
	numbers := regexp.MustCompile(`[\d.]+`)
	status, _ := reader("cluster status --output json" + server)
	if want := n.admin("cluster status --output json"); numbers.ReplaceAllString(asNull(status), "0") != numbers.ReplaceAllString(asNull(want), "0") {
		t.Errorf("the token got\n%s\nthe secret got\n%s", status, want)
	}
	for _, c := range []string{"produce pay-t x", "consume pay-t", "site status", "cluster retire-group broker-a",
		"cluster advertise localhost:1", "user create eve --new-secret-file " + n.secret} {
		if out, err := admin(c + broker); err == nil || !strings.Contains(out, "--secret-file") {
			t.Errorf("%s: %v\n%s", c, err, out)
		}
	}
	for _, c := range []string{"topic create pay-v", "group create pay-i", "produce pay-v hello", "consume pay-v --group pay-i --count 1",
		"dlq resend pay-g 3", "group reset-offset pay-i --topic pay-v --to earliest --yes", "group delete pay-i --yes", "topic delete pay-v --yes"} {
		if out, err := n.try("ann", c, ""); err != nil {
			t.Errorf("%s with a secret: %v\n%s", c, err, out)
		}
	}
	n.admin("user create bob --new-secret-file "+n.secret, "user allow bob Topic:other --actions Pub")
	if out, err := n.try("bob", "produce other hello", ""); err != nil {
		t.Errorf("with only Pub on the topic: %v\n%s", err, out)
	}
	n.admin("masking set pay-t --keys")
	if out, err := n.try("ann", "dlq list pay-g --output json", ""); err != nil || !strings.Contains(out, `"keys":"k"`) {
		t.Errorf("with a secret, the keys must not be masked: %v\n%s", err, out)
	}
	if n.hasDenial("first-mark") {
		t.Errorf("the audit log has a denial:\n%s", n.admin("audit --limit 1000"))
	}
	for _, c := range []string{"topic show other", "topic create other-2", "topic delete other --yes", "cluster status"} {
		if out, err := ann(c + server); err == nil {
			t.Errorf("%s as ann:\n%s", c, out)
		}
	}
	if out, err := reader("topic delete other --yes" + server); err == nil {
		t.Errorf("with a read-only token:\n%s", out)
	}
	if !n.hasDenial("second-mark") {
		t.Error("the rejected commands are not in the audit log")
	}
}

// A token manages users as a secret does. Each command runs for one user with a secret, and for another with a token.
func TestTokenManagesUsers(t *testing.T) {
	t.Parallel()
	n := startGuarded(t)
	n.admin("team set pay --topic pay-*")
	token, reader, server := n.token(""), n.token("--read-only"), " --server http://"+n.Console
	// plain hides the user's name, the table's alignment and a generated secret.
	plain := func(text, user string) string {
		text = regexp.MustCompile(`again: \w{26}`).ReplaceAllString(text, "again: SECRET")
		return strings.Join(strings.Fields(strings.ReplaceAll(text, user, "NAME")), " ")
	}
	row := func(list, user string) string {
		return plain(regexp.MustCompile(`(?m)^`+user+` .*`).FindString(list), user)
	}
	for _, c := range []string{"create NAME", "allow NAME Topic:a Group:b --actions Pub,Sub --from 10.0.0.0/8",
		"deny NAME Topic:c --actions Pub", "revoke NAME Group:b", "set-teams NAME pay", "set-teams NAME", "disable NAME",
		"enable NAME", "set-secret NAME", "delete NAME"} {
		want := n.admin("user " + strings.ReplaceAll(c, "NAME", "sam"))
		got, err := token("user " + strings.ReplaceAll(c, "NAME", "tom") + server)
		if err != nil || plain(got, "tom") != plain(want, "sam") {
			t.Errorf("%s: the token got %v and\n%s\nthe secret got\n%s", c, err, got, want)
		}
		list, err := reader("user list" + server)
		if want := n.admin("user list"); err != nil || list != want || row(list, "sam") != row(list, "tom") {
			t.Errorf("after %s: the token lists %v and\n%s\nthe secret lists\n%s", c, err, list, want)
		}
	}
	if out, err := reader("user create eve" + server); err == nil {
		t.Errorf("with a read-only token:\n%s", out)
	}
}

// The changes of a cluster reach the same code with a token. A single node rejects most, and gives the same reason.
func TestTokenChangesTheCluster(t *testing.T) {
	t.Parallel()
	n := startGuarded(t)
	token := n.token("")
	for _, c := range []string{"retention", "retention --keep-for 24h --dry-run", "drain 1", "undrain 1", "add-group broker-b",
		"move-leader 2", "add-member 2 --broker-group broker-a", "remove-member 2 --group broker-a", "replace-member 1 2"} {
		want, wantErr := n.try("admin", "cluster "+c, "")
		got, err := token("cluster " + c + " --server http://" + n.Console)
		if (err == nil) != (wantErr == nil) || !strings.Contains(got, strings.TrimSpace(strings.TrimPrefix(want, "contrail: "))) {
			t.Errorf("%s: the token got %v and\n%s\nthe secret got %v and\n%s", c, err, got, wantErr, want)
		}
	}
}

func TestTeamsInObserveMode(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, harness.Options{Trail: "off", Extra: "access: {mode: observe}\n"})
	n := &guardedNode{p, t, filepath.Join(p.Dir, "data", "admin.secret")}
	if out, err := n.try("admin", "team set pay --topic pay-*", ""); err == nil || !strings.Contains(out, "access.mode to enforce") {
		t.Errorf("%v\n%s", err, out)
	}
	n.admin("user create ann", "user allow ann Topic:pay-* Group:pay-* --actions All") // the error's advice
}
