package businessid

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
)

func stored(body string, sysFlag int32, properties ...string) message.View {
	d := message.Draft{Topic: []byte("orders"), Body: []byte(body), SysFlag: sysFlag}
	for i := 0; i < len(properties); i += 2 {
		d.Properties = message.AppendProperty(d.Properties, properties[i], properties[i+1])
	}
	return message.Append(nil, &d)
}

func pairs(r *Result) string {
	var all []string
	for _, id := range r.IDs {
		all = append(all, id.Field+"="+string(id.Value))
	}
	return strings.Join(all, " ")
}

var shapes = []struct {
	body, want string
	state      State
	irregular  bool
}{
	{`{"orderSn":"A-17","amount":120,"userId":42}`, "orderSn=A-17 userId=42", Complete, false},
	{"\ufeff{\n  \"order_no\" : 1790000000000000123,\n  \"paid\": 1299\n}\n", "order_no=1790000000000000123", Complete, false},
	{`{"ORDERNO":"7","orderid":8,"订单号":"D9","orderCode":"C1","orderNum":"N2","skuNum":3}`,
		"ORDERNO=7 orderid=8 订单号=D9 orderCode=C1 orderNum=N2", Complete, false},
	{`{"data":{"order":{"id":5,"code":"X5","items":[{"skuId":6},{"skuId":6},{"skuId":7}]}},"code":200}`,
		"data.order.id=5 data.order.code=X5 data.order.items[].skuId=6 data.order.items[].skuId=7", Complete, false},
	{`{"orderIds":[1,"2"],"orderIdList":[[3]],"prices":[4]}`, "orderIds[]=1 orderIds[]=2 orderIdList[]=3", Complete, false},
	{`[{"orderId":1},{"orderId":2}]`, "[].orderId=1 [].orderId=2", Complete, false},
	{`[10,"A11"]`, "(body)[]=10 (body)[]=A11", Complete, false},
	{`{"orderId":{"value":"V1"},"_id":{"$oid":"65a1"}}`, "orderId.value=V1 _id.$oid=65a1", Complete, false},
	{`{"payload":"{\"tradeNo\":\"T\\/1\",\"inner\":\"{\\\"refundId\\\":2}\"}","eventId":"e1"}`,
		"payload.tradeNo=T/1 payload.inner.refundId=2 eventId=e1", Complete, false},
	{`"{\"orderId\":3}"`, "orderId=3", Complete, true},
	{`{"note":"say \"orderId\": 5 \\","orderId":"\u0041\u0031"}`, "orderId=A1", Complete, false},
	{`{"id":0,"parentId":-1,"refId":null,"typeId":"BIG","rateNo":1.5,"orderId":12.0,"bookingRef":"QXZTRW"}`,
		"orderId=12 bookingRef=QXZTRW", Complete, false},
	{`{"data":[{"order_no":"O1"}],"mysqlType":{"order_no":"varchar(32)","id":"bigint"},"sqlType":{"id":4}}`, "data[].order_no=O1", Complete, false},
	{`{"ORD-8841":{"skuId":5},"ann@example.com":{"id":6}}`, "*.skuId=5 *.com.id=6", Complete, false},
	{"{\"\\u8ba2\\u5355\\u53f7\":\"D1\",\"orderId\"\n\t: 2,\"businessKey1\":\"3\",\"line1\":\"4\"}", "订单号=D1 orderId=2 businessKey1=3", Complete, false},
	{`{}`, "", Complete, false},
	{``, "", Complete, false},

	{`{"@type":"a.B","userIds":Set[1L,2L],"byShop":{7:{"orderId":3L}}}`, "userIds[]=1 userIds[]=2 byShop.*.orderId=3", Complete, true},
	{`Order(orderId=15, at=12:30:00, items=[Item(skuId=9)], buyer=User{id='u7'})`, "orderId=15 items[].skuId=9 buyer.id=u7", Complete, true},
	{`{'order_id': 'P1', 'ref': None}`, "order_id=P1", Complete, true},
	{`out_trade_no=W1&total=5&user_id=2`, "out_trade_no=W1 user_id=2", Complete, true},
	{`<?xml version="1.0"?><xml id="4"><a:orderNo><![CDATA[X1]]></a:orderNo><item skuId='2'/><buyer><id> 3 </id></buyer></xml>`,
		"id=4 orderNo=X1 item.skuId=2 buyer.id=3", Complete, true},
	{`{"orderId":"A1","note":"cut of`, "orderId=A1", Complete, true},
	{`20270104000017`, "(body)=20270104000017", Complete, true},
	{`"A-17"`, "(body)=A-17", Complete, true},
	{`{TRADE}_T17`, "(body)={TRADE}_T17 (end-of-body)=T17", Complete, true},
	{`order:17`, "order=17", Complete, true},
	{`cancel:17`, "(body)=cancel:17 (end-of-body)=17", Complete, true},
	{`17,u5`, "(body)[]=17 (body)[]=u5", Complete, true},
	{`order 17 was paid`, "", Unreadable, true},
	{"\x01\x00orderId\x0217", "", Unreadable, true},

	{`{"userPhoneNo":"555123","telNo":"555124","TELNO":"555125","hotelId":1,"cardNo":"77","card":{"number":"78","orderId":2}}`,
		"hotelId=1 card.orderId=2", Complete, false},
	{`{"smsCode":"123456","randomCode":"a1","code":"4711","accessKeyId":"AK1","sessionId":"s1","tokenId":"t1","ssn":"123-45-6789",` +
		`"idNo":"1101","bankAccountNo":"99","passportNumber":"E1","userId":"ann1@example.com","pickupCode":"12"}`, "", Complete, false},
	{`{"contactNo":"13800138000","orderNo":"13800138001"}`, "orderNo=13800138001", Withheld, false},
	{`{"payerNo":"4111111111111111","memberId":"4111111111111111"}`, "memberId=4111111111111111", Withheld, false},
	{`{"customerId":"11010519491231002X"}`, "", Withheld, false},
	{`13800138000`, "", Withheld, true},
	{`login:13800138000`, "", Withheld, true},
}

func TestShapes(t *testing.T) {
	var s Scanner
	withoutShortcuts, _ := ParseRule("auto,unusedName")
	for _, c := range shapes {
		for _, rule := range []*Rule{Auto, withoutShortcuts} {
			r := s.Scan(stored(c.body, 0), rule)
			if pairs(r) != c.want || r.State != c.state || r.Irregular != c.irregular {
				t.Errorf("%s, rule %s:\n got %q, %s, irregular %v\nwant %q, %s, irregular %v", c.body, rule, pairs(r), r.State, r.Irregular,
					c.want, c.state, c.irregular)
			}
		}
	}
}

func TestRules(t *testing.T) {
	v := stored(`{"orderSn":"A1","coupon":{"code":"SAVE ME"},"cardNo":"7","id":3}`, 0,
		"id", "9b1d", "tenantId", "t2", "batch", "b", message.PropUniqKey, "AC11", message.PropOriginMsgID, "AC12", "__transactionId__", "AC13")
	for _, c := range []struct{ text, usual, want string }{
		{"", "auto", "property:tenantId=t2 orderSn=A1 id=3"},
		{" OFF ", "off", ""},
		{"Order_SN； $.coupon.code", "Order_SN,$.coupon.code", "orderSn=A1 coupon.code=SAVE ME"},
		{"cardNo, Auto, batch", "auto,cardNo,batch", "property:tenantId=t2 property:batch=b orderSn=A1 cardNo=7 id=3"},
		{"property:id UNIQ_KEY", "property:id,UNIQ_KEY", "property:id=9b1d"},
	} {
		rule, err := ParseRule(c.text)
		if err != nil {
			t.Fatal(err)
		}
		if got := pairs(new(Scanner).Scan(v, rule)); got != c.want || rule.String() != c.usual {
			t.Errorf("%q is %q and finds %q, want %q and %q", c.text, rule, got, c.usual, c.want)
		}
	}
	for _, text := range []string{"off,orderId", "a[0]", "property:", "a=b", strings.Repeat("x", 121), "a b c d e f g h i j k l m n o p q"} {
		if _, err := ParseRule(text); err == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}

func compressed(body string) message.View {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	_, _ = z.Write([]byte(body))
	_ = z.Close()
	return stored(b.String(), message.FlagCompressed)
}

func TestLimits(t *testing.T) {
	list := func(n int) string {
		numbers := make([]int, n)
		for i := range numbers {
			numbers[i] = 1000 + i
		}
		b, _ := json.Marshal(numbers)
		return string(b)
	}
	padded := func(n int) string { return `{"note":"` + strings.Repeat("x", n) + `","orderId":12345}` }
	for name, c := range map[string]struct {
		v       message.View
		ids     int
		state   State
		orderID bool
	}{
		"products":         {stored(`{"skuIds":`+list(100)+`,"orderId":12345}`, 0), MaxListedIDs + 1, Limited, true},
		"orders":           {stored(`{"tradeIds":`+list(100)+`,"orderId":12345}`, 0), MaxIDs, Limited, true},
		"largest body":     {compressed(padded(MaxBodyBytes - len(padded(0)))), 1, Complete, true},
		"cut in the value": {compressed(padded(MaxBodyBytes - len(padded(0)) + 3)), 0, Limited, false},
		"bomb":             {compressed(padded(64 << 20)), 0, Limited, false},
		"deep":             {stored(strings.Repeat(`{"a":`, 100)+`{"orderId":12345}`, 0), 0, Limited, false},
		"long value":       {stored(`{"orderId":"`+strings.Repeat("1", MaxValueBytes+1)+`"}`, 0), 0, Limited, false},
		"damaged":          {stored(`{"orderId":12345}`, message.FlagCompressed), 0, Unreadable, false},
	} {
		r := new(Scanner).Scan(c.v, Auto)
		if len(r.IDs) != c.ids || r.State != c.state || strings.Contains(pairs(r), "orderId=12345") != c.orderID {
			t.Errorf("%s: got %s and %d IDs: %.200s", name, r.State, len(r.IDs), pairs(r))
		}
	}
}

func TestMayCover(t *testing.T) {
	for _, c := range []struct {
		path, field string
		want        bool
	}{
		{"order_sn", "data.orderSn", true}, {"buyer", "buyer.address.id", true}, {"items.id", "items[].id", true},
		{"line123.id", "*.id", true}, {"*.id", "user.id", true}, {"buyer.id", "seller.id", false}, {"a.b.c", "b.c", false},
	} {
		if p, _ := ParsePath(c.path); p.MayCover(c.field) != c.want {
			t.Errorf("%s and %s: want %v", c.path, c.field, c.want)
		}
	}
}

// FuzzScan checks the limits for any body, and compares the result for an object with what encoding/json sees.
func FuzzScan(f *testing.F) {
	for _, c := range shapes {
		f.Add(c.body, "A-17")
	}
	var reused Scanner
	withoutShortcuts, _ := ParseRule("auto,unusedName")
	f.Fuzz(func(t *testing.T, body, value string) {
		r := reused.Scan(stored(body, 0), Auto)
		if fresh := new(Scanner).Scan(stored(body, 0), Auto); pairs(fresh) != pairs(r) || fresh.State != r.State {
			t.Fatalf("the result depends on earlier messages: %q and %q", pairs(r), pairs(fresh))
		}
		if slow := new(Scanner).Scan(stored(body, 0), withoutShortcuts); json.Valid([]byte(body)) && r.State != Limited && slow.State != Limited {
			for _, id := range r.IDs {
				if !strings.Contains(pairs(slow), id.Field+"="+string(id.Value)) {
					t.Fatalf("got %q, but %q without shortcuts", pairs(r), pairs(slow))
				}
			}
		}
		isInvalid := func(id ID) bool {
			return id.Field == "" || strings.Contains(id.Field, " ") || len(id.Value) == 0 || len(id.Value) > MaxValueBytes
		}
		if len(r.IDs) > MaxIDs || slices.ContainsFunc(r.IDs, isInvalid) {
			t.Fatalf("invalid result %q", pairs(r))
		}
		var before any = body
		if json.Valid([]byte(body)) {
			before = json.RawMessage(body)
		}
		wrapped, _ := json.Marshal(map[string]any{"a": before, "b": value, "orderId": "found-1"})
		r = reused.Scan(stored(string(wrapped), 0), Auto)
		if r.State != Limited && !strings.HasSuffix(" "+pairs(r), " orderId=found-1") {
			t.Fatalf("%s: got %q", wrapped, pairs(r))
		}
	})
}

func order() message.View {
	body := `{"orderSn":"202701040000123456","userId":1790000000000000123,"shopId":5012,"status":"PAID","amount":129900,"lines":[`
	for i := 0; len(body) < 900; i++ {
		body += fmt.Sprintf(`{"title":"A product with a name of usual length %d","price":1299,"quantity":2},`, i)
	}
	return stored(body+`{}],"createdAt":"2027-01-04T10:00:00Z"}`, 0, message.PropUniqKey, "AC11000100002A9F0000000000000001", message.PropTags, "paid")
}

func TestScanDoesNotAllocate(t *testing.T) {
	var s Scanner
	v := order()
	if n := testing.AllocsPerRun(10, func() { s.Scan(v, Auto) }); n > 0 || len(s.result.IDs) != 3 {
		t.Errorf("%v allocations for %q", n, pairs(&s.result))
	}
}

func BenchmarkScan(b *testing.B) {
	for name, v := range map[string]message.View{"json": order(), "binary": stored(strings.Repeat("\x81\x02", 512), 0), "text": stored(strings.Repeat("x", 1024), 0)} {
		b.Run(name, func(b *testing.B) {
			var s Scanner
			for b.Loop() {
				s.Scan(v, Auto)
			}
		})
	}
}
