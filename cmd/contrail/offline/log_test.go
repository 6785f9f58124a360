package offline

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// writeLog creates a log with n messages and returns its directory.
func writeLog(t *testing.T, n int) string {
	t.Helper()
	dir := t.TempDir()
	s, err := service.Open(context.Background(), service.Options{
		Cluster: "c", Broker: "b", StoreHost: netip.MustParseAddrPort("10.0.0.1:1"), FS: vfs.OS{}, Dir: dir,
		SegmentBytes: 1 << 20, Durable: true,
		AutoCreateTopic: true, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	client, done := service.NewClient(netip.MustParseAddrPort("10.0.0.2:2"), "remoting"), make(chan int)
	for range n {
		p := s.Batch(client)
		p.Add(&service.SendHeader{
			ProducerGroup: []byte("pg"), Topic: []byte("orders"), DefaultTopic: []byte("TBW102"),
			DefaultTopicQueueNums: 1, QueueID: 0,
			Properties: message.AppendProperty(nil, message.PropUniqKey, "ID-of-the-message"),
		}, []byte("a body that can be found"), service.Token{})
		p.Submit(func(p *service.Batch) { done <- p.Results[0].Code; p.Release() })
		if code := <-done; code != 0 {
			t.Fatal(code)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestLogDumpAndVerify(t *testing.T) {
	dir := writeLog(t, 20)
	out, err := runLog("dump", dir)
	if err != nil || strings.Count(out, "ID-of-the-message") != 20 {
		t.Fatalf("dump: %v, %d messages", err, strings.Count(out, "ID-of-the-message"))
	}
	out, err = runLog("verify", dir)
	if err != nil || !strings.Contains(out, "20 messages") {
		t.Fatalf("verify: %v %s", err, out)
	}
	segments, _ := filepath.Glob(filepath.Join(dir, "*.seg"))
	b, err := os.ReadFile(segments[0])
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(b, []byte("a body that can be found"))
	b[at] ^= 1
	if err := os.WriteFile(segments[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err = runLog("verify", dir)
	if err == nil {
		t.Fatalf("verify did not detect a flipped bit: %s", out)
	} else {
		t.Log(err)
	}
}

func TestLogVerifyUsesSingular(t *testing.T) {
	out, err := runLog("verify", writeLog(t, 1))
	if want := " 1 message: ok"; err != nil || !strings.Contains(out, want) {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}

func runLog(args ...string) (string, error) {
	c, out := LogCommand(), &bytes.Buffer{}
	c.SilenceUsage, c.SilenceErrors = true, true
	c.SetOut(out)
	c.SetArgs(args)
	err := c.Execute()
	return out.String(), err
}
