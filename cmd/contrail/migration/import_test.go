package migration

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// An interrupted import resumes in the broker groups that still lack an item.
func TestImportResumes(t *testing.T) {
	r := importResult{Settings: "FIFO, 6 queues"}
	in := []inspect.BrokerGroup{{Name: "broker-a"}, {Name: "broker-b"}}
	if without := r.markExisting("FIFO, 4 queues", []string{"broker-a"}, in); len(without) != 1 ||
		without[0].Name != "broker-b" || r.Note != "exists only in broker-a, with FIFO, 4 queues" {
		t.Errorf("%+v: %s", without, r.Note)
	}
	if without := r.markExisting(r.Settings, []string{"broker-a", "broker-b"}, in); len(without) != 0 || r.Note != "" ||
		r.Outcome != outcomeExists {
		t.Errorf("%+v: %+v", without, r)
	}
}
