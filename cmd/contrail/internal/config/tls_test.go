package config

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/cmd/contrail/internal/certs/certtest"
)

func TestTLSSettings(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	cert, key := ca.Issue(t, "node").Files(t)
	caFile, caKey := ca.Files(t)
	other, _ := certtest.NewCA(t, "other").Files(t)
	expand := strings.NewReplacer("PAIR", "cert: "+cert+", key: "+key, "CERT", cert, "CAKEY", caKey, "ROOT", caFile,
		"OTHER", other, "NODES",
		`id: 1, nodes: [{id: 1, listen: "127.0.0.1:1", nameServer: "127.0.0.1:2", brokers: {a: "127.0.0.1:3"}}]`)
	for text, want := range map[string]string{
		"console: {PAIR, tls: enforcing}":                              "",
		"console: {cert: /none, key: /none, tls: disabled}":            "",
		"console: {tls: always}":                                       `invalid console.tls "always"`,
		"console: {tls: enforcing}":                                    "requires console.cert",
		"console: {cert: CERT}":                                        "must be set together",
		"console: {cert: CERT, key: CAKEY}":                            "does not match",
		"grpc: {ca: ROOT}":                                             "requires grpc.cert",
		"grpc: {PAIR, ca: OTHER}":                                      "unknown authority",
		"grpc: {PAIR, ca: ROOT}\nremoting.advertise: mq.example:10911": "[mq.example]",
		"grpc: {PAIR, ca: ROOT}\nreplication: {NODES}":                 "",
		"replication: {NODES, tls: {PAIR, ca: ROOT, mode: enforcing}}": "",
		"replication: {NODES, tls: {mode: enforcing}}":                 "",
		"replication: {NODES, tls: {PAIR}}":                            "replication.tls.ca",
		"replication: {NODES, tls: {PAIR, ca: /none}}":                 "replication.tls.ca: open /none",
		"replication: {tls: {PAIR, ca: ROOT}}":                         "requires replication.nodes",
	} {
		c := Default()
		if err := Read([]byte(expand.Replace(text)), &c); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if err := c.Check(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
