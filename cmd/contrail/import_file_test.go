package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const sampleBrokerConf = `brokerClusterName = Shop
brokerName=null
brokerIP1=10.0.0.7 # the host
listenPort=10921
bindAddress=0.0.0.0
namesrvAddr=10.0.0.1:9876;10.0.0.2:9876
fileReservedTime=0120
flushDiskType=ASYNC_FLUSH
messageDelayLevel=1s 5s \
    1m
priorityOrderAsc=false
transactionTimeOut=3000
aclEnable=true
authenticationEnabled=false
innerClientAuthenticationCredentials={"secretKey":"hunter22"}
sendMessageThreadPoolNums=16
brokerIp1=10.0.0.8
`

func TestImportBrokerConf(t *testing.T) {
	const want = "cluster=Shop broker=null remoting.listen=:10921 remoting.advertise=10.0.0.7:10921 log.ack=page-cache log.keepFor=120h " +
		"timers.delayLevels=1s 5s 1m transactions.timeout=3s priorities.zeroIsHighest=true access.mode=enforce"
	for name, text := range map[string]string{
		"plain":        sampleBrokerConf,
		"Windows":      "\ufeff" + strings.ReplaceAll(sampleBrokerConf, "\n", "\r\n"),
		"UTF-16":       "\xff\xfe" + strings.Join(strings.Split(sampleBrokerConf, ""), "\x00") + "\x00",
		"GBK comments": "#\xc3\xfb\xb3\xc6\n" + sampleBrokerConf,
		"YAML":         strings.ReplaceAll(sampleBrokerConf, "=", ": "),
	} {
		path := fileWith(t, text)
		out, err := runCommand("import", path)
		if err != nil || strings.Contains(out, "hunter22") {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		converted := fileWith(t, out)
		if _, err := runCommand("config", "check", converted); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		c, _ := config.Load(converted)
		var got []string
		for _, s := range config.Differences(c, config.Default()) {
			got = append(got, s.Name+"="+s.Value)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v", name, got)
		}
		_, err = runCommand("config", "check", path)
		for _, hint := range []string{"brokerIP1 is remoting.advertise", "aclEnable is access.mode", "contrail import " + path} {
			if err == nil || !strings.Contains(err.Error(), hint) || strings.Contains(err.Error(), "hunter22") {
				t.Errorf("%s: config check lacks %q: %v", name, hint, err)
			}
		}
	}
}

func TestImportBrokerConfOutcomes(t *testing.T) {
	for line, want := range map[string]string{
		"maxMessageSize=65536": "converted", "maxMessageSize=8MB": "invalid", "maxMessageSize=99999999": "invalid",
		"brokerIP1=${IP}": "invalid", "brokerIP1=0.0.0.0": "invalid", "listenPort=9876": "invalid", "aclEnable=yes": "invalid",
		"storePathRootDir=/store": "manual", "deleteWhen=04": "unnecessary", "diskMaxUsedSpaceRatio=88": "no-equivalent",
	} {
		out, err := runCommand("import", fileWith(t, line), "--output", "json")
		var keys []struct{ Outcome string }
		if json.Unmarshal([]byte(out), &keys) != nil || keys[0].Outcome != want || (err != nil) != (want == "invalid") {
			t.Errorf("%s: %v, %s; want %s", line, err, out, want)
		}
	}
}

func TestImportPlainACL(t *testing.T) {
	addr, secret := serveNode(t)
	path := fileWith(t, `
globalWhiteRemoteAddresses: [10.1.*.*]
accounts:
  - accessKey: shop-app
    secretKey: hunter22 # 密码
    defaultTopicPerm: PUB
    topicPerms: [payroll=DENY, prices=SUB]
  - {accessKey: operator, secretKey: hunter22, admin: true}
  - {accessKey: repeated, secretKey: hunter22, admin: true}
  - {accessKey: repeated, secretKey: hunter22}
`)
	for _, step := range []struct{ flag, want string }{
		{"--yes=false", "ready"}, {"--yes", "made"}, {"--yes", "here already"},
	} {
		out, err := runCommand("import", path, step.flag, "--output", "json", "--broker", addr, "--access-key", "admin", "--secret-file", secret)
		var r []struct{ Outcome string }
		if json.Unmarshal([]byte(out), &r) != nil || err == nil || strings.Contains(out, "hunter22") ||
			r[0].Outcome != step.want || r[1].Outcome != step.want || r[2].Outcome != "refused" {
			t.Fatalf("%s: %v\n%s", step.flag, err, out)
		}
	}
	out, err := runCommand("user", "list", "--broker", addr, "--access-key", "operator", "--secret-file", fileWith(t, "hunter22"))
	for _, want := range []string{"not Pub,Sub Topic:payroll", "Sub Topic:prices", "not Pub Topic:prices", "Pub Topic:*", "* from 10.1.0.0/16"} {
		if !strings.Contains(out, want) {
			t.Errorf("%v; the policies lack %q:\n%s", err, want, out)
		}
	}
}
