package rocketmq

import (
	"net"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestSecretsAreNotRequestedInPlainText(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	firstBytes := make(chan byte, 8)
	go func() { // a broker without TLS
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			var b [1]byte
			c.Read(b[:])
			firstBytes <- b[0]
			c.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	const tlsHandshake = 0x16
	source := Cluster{As: wire.Credentials{AccessKey: "admin", SecretKey: "secret"}}
	for _, code := range []int32{wire.ListUsers, wire.BrokerConfig} {
		_, err = source.Request("0.0.0.0:"+port, code) // reaches this machine, but is not a loopback address
		if err == nil || !strings.Contains(err.Error(), "tls.server.mode") {
			t.Fatalf("request %d: %v", code, err)
		}
		if first := <-firstBytes; first != tlsHandshake || len(firstBytes) > 0 {
			t.Errorf("request %d began with the byte %#x, and %d more connections followed", code, first, len(firstBytes))
		}
	}
}
