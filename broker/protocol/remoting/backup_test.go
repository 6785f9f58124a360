package remoting

import (
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

type backupRecorder struct {
	slowCluster
	outcomes []inspect.Backups
}

func (c *backupRecorder) BackupEnded(b inspect.Backups) error {
	c.outcomes = append(c.outcomes, b)
	return nil
}

func TestBackupEnded(t *testing.T) {
	b, recorder := start(t), &backupRecorder{}
	b.server.opts.Node = recorder
	c := b.client()
	for _, age := range []string{"", "-1", "soon", "9000000000000000000"} {
		fields := []string{"what", "ended", "age", age}
		if a := c.do(wire.Backup, "", fields...); a.Code == 0 {
			t.Errorf("age %q: code %d %s", age, a.Code, a.Remark)
		}
	}
	before := time.Now().UnixMilli()
	c.ok(wire.Backup, "", "what", "ended", "age", "5000")
	c.ok(wire.Backup, "", "what", "ended", "age", "2000", "error", strings.Repeat("no space ", 1000))
	if len(recorder.outcomes) != 2 {
		t.Fatalf("recorded %+v", recorder.outcomes)
	}
	good, bad := recorder.outcomes[0], recorder.outcomes[1]
	if good.Failed != 0 || good.Why != "" || good.Succeeded < before-5000 ||
		good.Succeeded > time.Now().UnixMilli()-5000 {
		t.Errorf("successful backup: %+v", good)
	}
	if bad.Succeeded != 0 || bad.Failed < before-2000 || !strings.HasPrefix(bad.Why, "no space") ||
		len(bad.Why) > maxBackupErrorBytes+10 {
		t.Errorf("failed backup: %+v", bad)
	}
}

// An offset beyond the end of the entries returns no data. It must not overflow and crash the node.
func TestBackupOffsetBeyondEnd(t *testing.T) {
	c := start(t).client()
	c.ok(wire.SendMessageV2, "x", sendFields("orders")...)
	f := c.ok(wire.Backup, "", "what", "entries", "from", "1", "to", "1", "offset", "9223372036854775807")
	if len(f.Body) != 0 {
		t.Errorf("got %d bytes, want none", len(f.Body))
	}
}
