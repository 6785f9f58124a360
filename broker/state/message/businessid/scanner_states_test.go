package businessid

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
)

func TestFreeTextIsNeverComplete(t *testing.T) {
	for body, want := range map[string]State{
		"Order created: SO-17":                        Unreadable,
		"2027-01-04 12:00:00 order SO-17 was paid":    Unreadable,
		"[INFO] paid: SO-17":                          Unreadable,
		"userId=7 has paid for SO-17":                 Unreadable,
		"paid:" + strings.Repeat("17", MaxValueBytes): Unreadable,
		"Ping(count=3, note=hello there)":             Complete,
		"<ping count='3'>hello there</ping>":          Complete,
		"Order paid: SO-17 (again)":                   Unreadable,
		"Ping [count=3, note=hello]":                  Complete,
		"订单SO-17已支付":                                  Unreadable,
		"\xb6\xa9\xb5\xa5SO-17":                       Unreadable, // 订单 in GBK
		"已支付,订单SO-17":                                 Unreadable,
		"订单号:SO-17已支付":                                Unreadable,
		"订单号:SO-17":                                   Complete,
		"订单SO-17已支付,金额=30":                            Unreadable,
		"订单SO-17已支付,流水号:A1":                           Unreadable,
		"1001,张三,已支付":                                 Complete,
		"取消:A17":                                      Complete,
		"订单号:SO-17,状态:已支付":                            Complete,
		"orderId=17&address=3号楼":                      Complete,
		"第1次通知_13800138000":                           Withheld,
		"已支付":                                         Complete,
		"name=张三&orderId=17":                          Complete,
		"count=3&note=hello":                          Complete,
	} {
		if r := new(Scanner).Scan(stored(body, 0), Auto); r.State != want {
			t.Errorf("%.50s: got %s with %q, want %s", body, r.State, pairs(r), want)
		}
	}
}

func TestPropertiesDoNotChangeHowABodyIsRead(t *testing.T) {
	var s Scanner
	for _, c := range shapes {
		r := s.Scan(stored(c.body, 0, "tenantId", "t2"), Auto)
		if want := strings.TrimSpace("property:tenantId=t2 " + c.want); pairs(r) != want || r.State != c.state {
			t.Errorf("%s: got %q and %s, want %q and %s", c.body, pairs(r), r.State, want, c.state)
		}
	}
}

func TestIDsAreLimitedIfTheBodyIsDamaged(t *testing.T) {
	var properties []string
	for i := range 2 * MaxIDs {
		properties = append(properties, fmt.Sprintf("part%dId", i), "7")
	}
	if r := new(Scanner).Scan(stored("x", message.FlagCompressed, properties...), Auto); len(r.IDs) != MaxIDs {
		t.Errorf("got %d IDs, want %d", len(r.IDs), MaxIDs)
	}
}

func TestLongPathsUseUpTheLimitSooner(t *testing.T) {
	var body strings.Builder
	fmt.Fprintf(&body, `{"%s":{`, strings.Repeat("a.", 240))
	for i := range maxMembers - 1 {
		fmt.Fprintf(&body, `"x%dId":0,`, i)
	}
	var s Scanner
	if r := s.Scan(stored(body.String()+`"n":0}}`, 0), Auto); r.State != Limited || len(s.fields) > maxMembers/10 {
		t.Errorf("got %s after classifying %d paths, want %s after at most %d", r.State, len(s.fields), Limited, maxMembers/10)
	}
}
