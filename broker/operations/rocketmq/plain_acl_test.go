package rocketmq

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// allowedByRocketMQ is the decision of RocketMQ 4.9's PlainPermissionManager. A group is named by its retry topic.
func allowedByRocketMQ(a *PlainAccount, resource, need string) bool {
	if a.Admin && len(a.TopicPerms)+len(a.GroupPerms) == 0 {
		return true
	}
	perm := a.DefaultTopicPerm
	if strings.HasPrefix(resource, "%RETRY%") {
		perm = a.DefaultGroupPerm
	}
	for i, list := range [][]string{a.GroupPerms, a.TopicPerms} {
		for _, entry := range list {
			if name, p, _ := strings.Cut(entry, "="); []string{"%RETRY%", ""}[i]+name == resource {
				perm = p
			}
		}
	}
	return perm == need || perm == "PUB|SUB"
}

// The policies decide as RocketMQ does. Only on dead-letter topics may they allow less.
func TestRightsMatchRocketMQ(t *testing.T) {
	perms := []string{"", "DENY", "PUB", "SUB", "PUB|SUB", "pub"}
	for _, name := range []string{"t", "t*", "%RETRY%g", "%DLQ%g"} {
		for i := range 2 * 6 * 6 * 6 * 6 {
			a := &PlainAccount{AccessKey: "someone", Admin: i%2 == 1, DefaultTopicPerm: perms[i/2%6], DefaultGroupPerm: perms[i/12%6]}
			if p := perms[i/72%6]; p != "" {
				a.TopicPerms = []string{name + "=" + p}
			}
			if p := perms[i/432]; p != "" {
				a.GroupPerms = []string{"g=" + p}
			}
			checkRights(t, a)
		}
	}
}

func checkRights(t *testing.T, a *PlainAccount) {
	t.Helper()
	u, _ := a.Rights(PlainRules{})
	r, _ := access.Rules{}.PutUser(access.User{Name: u.Name, Super: u.Super, Secret: []byte{}})
	r, _ = r.PutPolicies(u.Name, false, u.Policies, false)
	r, err := r.PutPolicies(u.Name, true, u.Defaults, false)
	if err != nil {
		t.Fatal(err)
	}
	stored := access.RightsOf(r.Users[0])
	check := func(n access.Need, want, mayBeLess bool) {
		if got := stored.May(&n, netip.Addr{}) == nil; got != want && (got || !mayBeLess) {
			t.Fatalf("%+v: %v on %v is %v", a, n.Actions, &n, got)
		}
	}
	for _, topic := range []string{"t", "t2", "%DLQ%g", "%DLQ%g2"} {
		dead, name := strings.HasPrefix(topic, "%"), []byte(topic)
		pub, sub := allowedByRocketMQ(a, topic, "PUB"), allowedByRocketMQ(a, topic, "SUB")
		check(access.OfTopic(name, access.Pub), pub, dead)
		check(access.OfTopic(name, access.Sub), sub, dead)
		check(access.OfTopic(name, access.Sub|access.Get), sub, dead)    // a query for messages
		check(access.OfTopic(name, pubSub|access.Get), pub || sub, dead) // a query for offsets
		check(access.OfTopic(name, access.Get), sub, true)
		check(access.OfTopic(name, access.Create), a.Admin, false)
	}
	for _, group := range []string{"g", "g2"} {
		want := allowedByRocketMQ(a, "%RETRY%"+group, "SUB")
		check(access.OfGroup([]byte(group), access.Sub), want, false)
		check(access.OfTopic([]byte("%RETRY%"+group), access.Pub), want, false)
	}
}

func TestWhiteNetworks(t *testing.T) {
	for pattern, want := range map[string]string{
		"*": "0.0.0.0/0 ::/0", "10.1.2.3": "10.1.2.3/32", "10.1.2.*": "10.1.2.0/24", "10.*.*.*": "10.0.0.0/8",
		"10.1.2.1-6": "10.1.2.1/32 10.1.2.2/31 10.1.2.4/31 10.1.2.6/32", "10.1.4-7.*": "10.1.4.0/22",
		"10.1.2.{3,9}": "10.1.2.3/32 10.1.2.9/32", "10.1.2.3,::1": "10.1.2.3/32 ::1/128", "255.255.255.*": "255.255.255.0/24",
		"2::ac5:*": "2::ac5:0/112", "2::4-7:*": "2::4:0/110", "2::{a,b}": "2::a/128 2::b/128",
		"10.1.*": "", "10.*.2.3": "", "*.1.2.3": "", "10.1.2.0/24": "", "10.1.2.9-3": "", "10.1.2.1-256": "", "10.1.2.3, 10.1.2.4": "",
		"10.0.0.0-10.0.0.9": "", "localhost": "", "10.1.*.*,10.2.*.*": "",
	} {
		networks, err := whiteNetworks(pattern)
		if got := strings.Trim(fmt.Sprint(networks), "[]"); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s, %v; want %s", pattern, got, err, want)
		}
	}
}

func parseOne(text string) (PlainACL, error) {
	return PlainRules{}.convertFiles([]plainFile{{name: "plain_acl.yml", text: text}})
}

// A damaged account is rejected as a whole, and no message has its secret.
func TestDamagedAccounts(t *testing.T) {
	const secret = "7654321"
	for _, account := range []string{
		"secretKey: *7654321", "secretKey: 07654321", "secretKey: 7654321.10", "secretKey:7654321", "  secretKey:7654321",
		"secretKey: [7654321]", "secretKey: 7654321\ufffd", "secretKey: short", "secretKey: 2024-01-31", "secretKey：7654321", "secretKey: ${S7654321}",
		"secretKey: 7654321\n  secretKey: 7654321", "secretKey: 7654321\n  secret_key: 7654321",
		"secretKey: 7654321\n  topicPerms: [a=PUB, b]", "secretKey: 7654321\n  topicPerms: a=DENY",
		"secretKey: 7654321\n  topicPerms: [a: DENY]", "secretKey: 7654321\n  topicPerms: [a=PUB，b=DENY]",
		"secretKey: 7654321\n  defaultTopicPerm: PUB\ntopicPerms: [a=DENY]",
	} {
		acl, err := parseOne("accounts:\n- accessKey: someone\n  " + account)
		shown := fmt.Sprint(err, acl.Notes)
		for _, u := range acl.Users {
			shown += fmt.Sprint(u.Name, u.Notes, u.Err)
			if u.Err == nil {
				t.Errorf("%q was accepted", account)
			}
		}
		if strings.Contains(shown, secret) {
			t.Errorf("%q: %s", account, shown)
		}
	}
}

func TestNoBreakSpacesAreNamed(t *testing.T) {
	for _, line := range []string{
		"\u00a0\u00a0defaultTopicPerm: PUB", "  \u00a0defaultTopicPerm: PUB", "  defaultTopicPerm\u00a0: PUB", "\u3000admin: true",
		"  \u00a0topicPerms:\n  - a=DENY", "\u00a0\u00a0topicPerms: [a=DENY]",
	} {
		acl, err := parseOne("accounts:\n- accessKey: someone\n  secretKey: hunter2222\n" + line)
		if err == nil {
			err = acl.Users[0].Err
		}
		if !strings.Contains(fmt.Sprint(err), "line 4: the line has a no-break") {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func FuzzParsePlainACL(f *testing.F) {
	f.Add("globalWhiteRemoteAddresses: [10.1.2.3-9, '2::1-f:*']\naccounts:\n- &a {accessKey: someone, secretKey: 12345678, topicPerms: [a=PUB]}\n- <<: *a")
	f.Fuzz(func(t *testing.T, text string) {
		acl, _ := parseOne(text)
		for _, u := range acl.Users {
			if err := checkUser(u.User); u.Err == nil && err != nil {
				t.Error(err)
			}
		}
	})
}
