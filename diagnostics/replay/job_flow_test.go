package replay

import (
	"encoding/json"
	"strings"
	"testing"
)

// Release 0.5.0 takes a selection by a flow for one of all stored messages, and drops its steps when it saves the job.
func TestAnEarlierReleaseSelectsNothingOfAFlow(t *testing.T) {
	var j Job
	j.Request.Selection = Selection{By: SelectUnfollowed, Next: []string{"bookings"}}
	stored, _ := json.Marshal(j)
	for text, want := range map[string]string{string(stored): "", strings.Replace(string(stored), `"next"`, `"dropped"`, 1): byFlowMark} {
		var read Job
		if err := json.Unmarshal([]byte(text), &read); err != nil || read.Request.Selection.ID != want || !strings.Contains(text, `"id":"by-flow:"`) {
			t.Errorf("%s is read as %+v: %v", text, read.Request.Selection, err)
		}
	}
}

// Release 0.6.0 removes the mark of a flow, and would then compare the keys instead of the business IDs.
func TestAnEarlierReleaseSelectsNothingOfAFlowByID(t *testing.T) {
	var j Job
	j.Request.Selection = Selection{By: SelectUnfollowed, Next: []string{"bookings"}, IDField: "orderSn"}
	stored, _ := json.Marshal(j)
	for text, want := range map[string]string{string(stored): "", strings.Replace(string(stored), `"idField"`, `"dropped"`, 1): byFlowIDsMark} {
		var read Job
		if err := json.Unmarshal([]byte(text), &read); err != nil || read.Request.Selection.ID != want {
			t.Errorf("%s is read as %+v: %v", text, read.Request.Selection, err)
		}
	}
}

// Release 0.6.0 would ignore the change, and replay the keys that have arrived with the other prefix.
func TestAnEarlierReleaseSelectsNothingOfAFlowThatChangesAPrefix(t *testing.T) {
	var j Job
	j.Request.Selection = Selection{By: SelectUnfollowed, Next: []string{"bookings"}, PrefixChanges: "=PAY_"}
	stored, _ := json.Marshal(j)
	for text, want := range map[string]string{string(stored): "", strings.Replace(string(stored), `"prefixChanges"`, `"dropped"`, 1): byChangesMark} {
		var read Job
		if err := json.Unmarshal([]byte(text), &read); err != nil || read.Request.Selection.ID != want {
			t.Errorf("%s is read as %+v: %v", text, read.Request.Selection, err)
		}
	}
}
