package migrate

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// aclVersions has the last version with one ACL file, a 4.9 with conf/acl, and two whose admins are unlimited.
var aclVersions = []string{"4.9.2", "4.9.7", "5.1.4", "5.3.1"}

// A probe is a send, or a pull by a group.
type probe struct {
	pull         bool
	topic, group string
}

var probes = func() (all []probe) {
	for _, topic := range []string{"orders", "prices", "other", "%RETRY%billing", "%DLQ%billing", "%DLQ%audit", traceTopic} {
		all = append(all, probe{false, topic, "billing"}, probe{true, topic, "billing"})
	}
	return append(all, probe{true, "orders", "audit"}, probe{true, "orders", "other"}, probe{true, "%DLQ%billing", "audit"})
}()

// A verdict has a + for each probe that is allowed, and a - for each other.
type verdict string

func verdictOf(allowed func(probe) bool) (v verdict) {
	for _, p := range probes {
		if allowed(p) {
			v += "+"
		} else {
			v += "-"
		}
	}
	return v
}

// brokerVerdicts holds a broker's verdicts on one login, after it has loaded all files and after it has reloaded each.
type brokerVerdicts struct{ started, reloaded verdict }

func verdictsFile(version string) string { return "testdata/acl-" + version + ".txt" }

// readVerdicts returns what TestImportAgainstBrokers recorded from a real broker.
func readVerdicts(t *testing.T, version string) map[wire.Credentials]brokerVerdicts {
	b, err := os.ReadFile(verdictsFile(version))
	if err != nil {
		t.Fatal(err)
	}
	all := map[wire.Credentials]brokerVerdicts{}
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(line); f[0] != "#" {
			all[wire.Credentials{AccessKey: f[0], SecretKey: f[1]}] = brokerVerdicts{verdict(f[2]), verdict(f[3])}
		}
	}
	return all
}

// An importReport is what an import said about one account.
type importReport struct {
	rejected bool
	notes    string
}

// compareVerdicts fails if Contrail allows what the broker may deny, or denies what it may allow without a note on that subject.
func compareVerdicts(t *testing.T, set aclSet, login wire.Credentials, theirs brokerVerdicts, ours verdict, report importReport) {
	t.Helper()
	if len(theirs.started) != len(probes) {
		t.Fatalf("%s has no recorded verdicts; run make import-acl FLAGS=-update", login.AccessKey)
	}
	noted := func(subject string) bool { return strings.Contains(report.notes, subject) }
	for i, p := range probes {
		started, reloaded, allowed := theirs.started[i] == '+', theirs.reloaded[i] == '+', ours[i] == '+'
		explained := report.rejected || set.white[login.AccessKey] && noted("without a secret") || noted("--from-version") ||
			strings.HasPrefix(p.topic, "%DLQ%") && noted("dead-letter") || p.pull && p.topic == traceTopic && noted(traceTopic)
		switch {
		case allowed && !(started && reloaded):
			t.Errorf("%v: the import grants %+v, but RocketMQ does not", login, p)
		case !allowed && (started || reloaded) && !explained:
			t.Errorf("%v: the import silently denies %+v; its notes: %s", login, p, report.notes)
		}
	}
}

// The expected values are the recorded verdicts of real brokers.
func TestImportAgainstRecordedVerdicts(t *testing.T) {
	for _, version := range aclVersions {
		t.Run(version, func(t *testing.T) { compareWithRecording(t, version, version) })
		if version > "4.9.3" {
			t.Run(version+"-unnamed", func(t *testing.T) { compareWithRecording(t, version, "") })
		}
	}
}

func compareWithRecording(t *testing.T, version, named string) {
	recorded := readVerdicts(t, version)
	rules, err := rocketmq.PlainRulesOf(named)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range aclSets {
		set := generateACL(seed)
		acl, err := rules.Read(set.writeTo(t, t.TempDir()), set.files[mainACLFile], func(path string) (string, error) {
			b, err := os.ReadFile(path)
			return string(b), err
		})
		if err != nil {
			t.Fatal(err)
		}
		users, imported := map[string]rocketmq.PlainUser{}, 0
		for _, u := range acl.Users {
			users[u.Name] = u
			if u.Err == nil {
				imported++
			}
		}
		if imported < len(acl.Users)*2/3 {
			t.Errorf("seed %d: only %d of %d accounts are imported", seed, imported, len(acl.Users))
		}
		for _, login := range set.logins {
			u := users[login.AccessKey]
			ours := verdictOf(func(p probe) bool { return u.Err == nil && u.SecretKey == login.SecretKey && p.allowedFor(u.User) })
			compareVerdicts(t, set, login, recorded[login], ours, importReport{u.Err != nil, fmt.Sprint(u.Notes, acl.Notes)})
		}
	}
}

func (p probe) allowedFor(u access.User) bool {
	may := func(n access.Need) bool { return access.RightsOf(u).May(&n, netip.MustParseAddr("127.0.0.1")) == nil }
	if !p.pull {
		return may(access.OfTopic([]byte(p.topic), access.Pub))
	}
	return may(access.OfTopic([]byte(p.topic), access.Sub)) && may(access.OfGroup([]byte(p.group), access.Sub))
}
