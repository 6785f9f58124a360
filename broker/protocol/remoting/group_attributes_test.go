package remoting

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A group's attributes are set and removed individually, as mqadmin updateSubGroup -a does.
func TestGroupAttributes(t *testing.T) {
	c := start(t).client()
	for _, row := range []struct {
		said string
		want map[string]string
	}{
		{`{"+priority.factor":"30","+lite.sub.model":"Exclusive"}`,
			map[string]string{"priority.factor": "30", "lite.sub.model": "Exclusive"}},
		{`{"+priority.factor":"0"}`, map[string]string{"priority.factor": "0", "lite.sub.model": "Exclusive"}},
		{`{"-lite.sub.model":""}`, map[string]string{"priority.factor": "0"}},
		{`{}`, map[string]string{"priority.factor": "0"}},
	} {
		c.ok(wire.UpdateGroup, `{"groupName":"g","attributes":`+row.said+`}`)
		var g struct{ Attributes map[string]string }
		err := json.Unmarshal(c.ok(wire.GroupConfig, "", "group", "g").Body, &g)
		if err != nil || !maps.Equal(g.Attributes, row.want) {
			t.Errorf("after %s: %v %v", row.said, g.Attributes, err)
		}
	}
	for changes, want := range map[string]string{
		`{"+priority.factor":"101"}`:  `priority.factor: invalid value "101"; expected a number from 0 to 100`,
		`{"+priority.factor":"high"}`: "a number from 0 to 100", `{"+lite.sub.model":"shared"}`: "Shared, Exclusive",
		`{"+lite.sub.client.quota":"-2"}`: "a number of at least -1", `{"+lite.bind.topic":""}`: "a non-empty string",
		`{"+color":"red"}`: `unsupported key: "color"; valid keys are contrail.order.by.key, contrail.retries.limited`,
	} {
		f := c.do(wire.UpdateGroup, `{"groupName":"g","attributes":`+changes+`}`)
		if f.Code != 29 || !strings.Contains(string(f.Remark), want) {
			t.Errorf("%s: %d %s", changes, f.Code, f.Remark)
		}
	}
}

// The priority property of a remoting send selects the queue, as it does for gRPC.
func TestRemotingClientsSendPriorities(t *testing.T) {
	c := start(t).client()
	c.ok(wire.UpdateTopic, "", "topic", "alarms", "readQueueNums", "4", "writeQueueNums", "4", "attributes",
		"+message.type=PRIORITY")
	for priority, queue := range map[string]string{"0": "0", "2": "2", "99": "3"} {
		f := c.ok(wire.SendMessageV2, "x", sendFields("alarms", "i", "_SYS_MSG_PRIORITY_\x01"+priority+"\x02")...)
		if got := f.String("queueId"); got != queue {
			t.Errorf("priority %s went to queue %s", priority, got)
		}
	}
}

// RocketMQ's dashboard lists users and policies even if access control is off.
func TestListUsersWithAccessOff(t *testing.T) {
	c := start(t).client()
	for _, code := range []int32{wire.ListUsers, wire.ListACLs} {
		if got := string(c.ok(code, "").Body); got != "[]" {
			t.Errorf("request %d: %s", code, got)
		}
	}
}
