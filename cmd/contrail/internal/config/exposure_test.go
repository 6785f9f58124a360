package config

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/hostport"
)

func TestDefaultPortsFollowTheMode(t *testing.T) {
	for text, local := range map[string]bool{"dir: data": true, "access.mode: off": false, "access.mode: enforce": false} {
		c := load(t, text)
		if err := c.Check(); err != nil {
			t.Fatal(err)
		}
		c.Confine()
		for _, l := range c.listeners() {
			if want := local || l.setting == "console.listen"; hostport.IsLoopback(l.addr) != want {
				t.Errorf("%s: %s is %s", text, l.setting, l.addr)
			}
		}
	}
}

func TestSettingsForOtherMachinesNeedAMode(t *testing.T) {
	cluster := func(host string) string {
		return strings.ReplaceAll(`replication: {id: 1, key: k, nodes: [{id: 1, listen: "127.0.0.1:1", nameServer: "127.0.0.1:2", brokers: {a: "HOST:3"}}]}`,
			"HOST", host)
	}
	for text, want := range map[string]string{
		`nameServer.listen: ":9876"`:     "nameServer.listen",
		"remoting.listen: 0.0.0.0:10911": "remoting.listen",
		`grpc.listen: "[::]:8081"`:       "grpc.listen",
		"console.listen: mq.example:80":  "console.listen",
		`otlp.listen: ":4318"`:           "otlp.listen",
		`external.listen: ":9877"`:       "external.listen",
		`external: {listen: "127.0.0.1:9877", brokers: {a: {listen: ":9878"}}}`: "external.brokers.a.listen",
		"remoting.advertise: 192.0.2.1:10911":                                   "remoting.advertise",
		"grpc.advertise: mq.example:8081":                                       "grpc.advertise",
		"nameServer.addresses: 192.0.2.1:9876":                                  "nameServer.addresses",
		"roles: [namesrv]":                                                      "name server without a broker",
		cluster("192.0.2.1"):                                                    "brokers.a",
		cluster("localhost"):                                                    "brokers.a", // a name means all interfaces
		cluster("127.0.0.2"):                                                    "",
		"console.listen: localhost:8080\nremoting.listen: '[::1]:10911'":        "",
		"remoting: {listen: '127.0.0.1:10911', advertise: 'proxy.example:1'}":   "",
		"roles: [namesrv]\nnameServer.listen: 127.0.0.1:9876":                   "",
	} {
		c := load(t, text)
		err := c.Check()
		if (err == nil) != (want == "") || err != nil && !(strings.Contains(err.Error(), want) && strings.Contains(err.Error(), `"access.mode: off"`)) {
			t.Errorf("%s: got %v, want %q and the line to add", text, err, want)
		}
		c = load(t, text+"\naccess.mode: off")
		if err := c.Check(); err != nil {
			t.Errorf("%s, with that line: %v", text, err)
		}
	}
}
