package replay

import (
	"encoding/json"
	"testing"
)

// A release that does not know the field Error must not take the job for one that selects everything.
func TestASelectionByErrorIsNotWidenedByAnOlderNode(t *testing.T) {
	var job, again Job
	job.Request.Selection.Error = "e1"
	stored, _ := json.Marshal(&job)
	var old struct {
		Request struct{ Selection struct{ ID string } }
	}
	if json.Unmarshal(stored, &old) != nil || old.Request.Selection.ID == "" {
		t.Errorf("an older node reads %+v from %s", old, stored)
	}
	if json.Unmarshal(stored, &again) != nil || again.Request.Selection.ID != "" || again.Request.Selection.Error != "e1" {
		t.Errorf("read back %+v", again)
	}
}
