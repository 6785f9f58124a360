package idmatch

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestLeading(t *testing.T) {
	for _, c := range []struct {
		value        string
		fields, want []string
	}{
		{"1042", []string{"userId", "order_no", "", "orderSn"}, []string{"", "orderSn", "order_no"}},
		{"1042", []string{"payOrderId", "id", "merchantOrderId"}, []string{"merchantOrderId"}},
		{"1042", []string{"merchantOrderId", "order.id", "orderSn"}, []string{"order.id", "orderSn"}},
		{"1042", []string{"payOrderId", "id", ""}, []string{""}},
		{"1042", []string{"userId", "id"}, []string{"id"}},
		{"1042", []string{"userId", "buyer.id", "buyer_id"}, []string{"buyer.id", "buyer_id"}},
		{"1874120012345678901", []string{"refId", "orderSn"}, []string{"orderSn", "refId"}},
	} {
		if got := Leading(c.value, c.fields); !slices.Equal(got, c.want) {
			t.Errorf("Leading(%q, %q) = %q, want %q", c.value, c.fields, got, c.want)
		}
	}
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		value, name string
		matches     []Match
		want        []string // nil if the value is ambiguous
	}{
		{"1042", "", []Match{{"a", "orderSn", false}, {"b", "order.id", false}}, []string{"order.id", "orderSn"}},
		{"1042", "", []Match{{"a", "orderSn", false}, {"b", "paymentId", false}}, nil},
		{"1042", "", []Match{{"a", "orderSn", false}, {"a", "userId", false}}, nil},
		{"1042", "", []Match{{"a", "userId", false}}, nil},
		{"1042", "", []Match{{"a", "(body)", false}}, []string{"(body)"}},
		{"1042", "USER_ID", []Match{{"a", "orderSn", false}, {"a", "buyer.userId", false}}, []string{"buyer.userId"}},
		{"SO-771042", "", []Match{{"a", "orderSn", false}, {"b", "outTradeNo", false}}, []string{"orderSn", "outTradeNo"}},
		{"SO-771042", "", []Match{{"a", "orderId", false}, {"a", "parentOrderId", false}}, nil},
		{"U-771042", "", []Match{{"a", "userId", false}}, []string{"userId"}},
		{"U-771042", "", []Match{{"a", "userId", true}}, nil},
		{"U-771042", "userId", []Match{{"a", "userId", true}}, []string{"userId"}},
		{"SO-771042", "", []Match{{"a", "orderSn", true}}, []string{"orderSn"}},
	} {
		got, err := Choose(c.value, c.name, c.matches)
		if _, ambiguous := errors.AsType[*AmbiguousError](err); !slices.Equal(got, c.want) || ambiguous != (c.want == nil) {
			t.Errorf("Choose(%q, %q, %v) = %q, %v; want %q", c.value, c.name, c.matches, got, err, c.want)
		}
	}
}

func TestDescribeOffersAScanOfEveryTopic(t *testing.T) {
	var ranges []trail.UnindexedRange
	for _, reason := range reasons {
		ranges = append(ranges, trail.UnindexedRange{Topic: "t-" + string(reason), Reason: reason, FromMicros: 5e6, ToMicros: 6e6})
	}
	const want = `contrail message grep --from 1970-01-01T00:00:01Z --to 1970-01-01T00:00:10Z t-unscanned -- '-it'\''s'`
	for _, l := range []catalog.Locale{{}, {Chinese: true}} {
		got := Describe(l, Search{"-it's", 1.5e6, 9.5e6}, ranges)
		if slices.Contains(got, "") || !slices.Contains(got, want) {
			t.Fatalf("got %q, want a sentence for each reason and then %s", got, want)
		}
		scans := strings.Join(got[len(reasons):], "\n")
		for _, r := range ranges {
			if strings.Contains(scans, r.Topic) == (r.Reason == businessid.Hidden) { // a scan cannot search masked fields
				t.Errorf("the scans are wrong about %s: %s", r.Topic, scans)
			}
		}
	}
}
