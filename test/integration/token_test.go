//go:build integration

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// With three broker groups, --broker-group selects the same ones for a token as for a secret, or the command changes nothing.
func TestCommandsSelectBrokerGroups(t *testing.T) {
	testenv.Slow(t)
	const adminSecret = "the secret of the admin"
	secret := filepath.Join(t.TempDir(), "admin.secret")
	if err := os.WriteFile(secret, []byte(adminSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	c := harness.StartCluster(t, harness.ClusterOptions{Extra: "access: {mode: enforce, secretFile: " + secret + "}\n",
		As: wire.Credentials{AccessKey: "admin", SecretKey: adminSecret}})
	n := c.Nodes[0]
	withSecret := " --broker " + n.Broker() + " --access-key admin --secret-file " + secret
	expect := func(command, want string, succeeds bool) string {
		t.Helper()
		out, err := exec.Command(harness.Binary(t), strings.Fields(command)...).CombinedOutput()
		if (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Fatalf("%s: got %v and\n%s\nwant %s", command, err, out, want)
		}
		return string(out)
	}
	tokenFile := filepath.Join(t.TempDir(), "token")
	token := regexp.MustCompile(`contrail_\w+`).FindString(expect("token create robot"+withSecret, "", true))
	if err := os.WriteFile(tokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	withToken := " --server http://" + n.Console + " --token-file " + tokenFile

	for name, as := range map[string]string{"secret": withSecret, "token": withToken} {
		expect("topic create "+name+" --queues 2 --broker-group broker-b"+as, " is in broker-b: NORMAL, 2 queues\n", true)
		expect("topic create "+name+" --groups broker-c"+as, " is in broker-b, broker-c: NORMAL, 2 queues\n", true)
		expect("group create "+name+" --max-retries 3 --broker-group broker-c"+as, " is in broker-c: retried up to 3 times\n", true)
		expect("group create "+name+as, " is in broker-a, broker-b, broker-c: retried up to 3 times\n", true)
	}
	expect("topic delete token --yes --broker-group broker-b,broker-b,broker-b"+withToken, "--secret-file", false)
	expect("topic delete token --yes --broker-group broker-b"+withSecret, "deleted topic token", true)
	expect("topic show token"+withSecret, "in broker-c: NORMAL", true)

	expect("cluster move-leader 2"+withToken, "--broker-group must name one of", false)
	follower := c.Leader("broker-b").ID%3 + 1
	expect(fmt.Sprint("cluster move-leader ", follower, " --broker-group broker-b", withToken), "broker-b: leadership", true)
	testenv.Await(t, "the new leader", func() error {
		leader := c.Leader("broker-b").ID
		return harness.Unless(leader == follower, "node %d leads", leader)
	})
	expect("cluster drain 3"+withToken, "draining the node", true)
	expect("cluster undrain 3"+withToken, "no longer drained", true)
}
