package flows

import (
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The names of fields decide only what the sample cannot. In a young shop, for example, a user's ID is as unique as an order's.
var (
	idEndings = strings.Fields("list s uuid id no sn number num code key")
	// partyWords name people and things that take part in many cases.
	partyWords = strings.Fields("user member customer buyer seller owner operator author sender receiver account merchant shop " +
		"store tenant product goods sku spu device driver 用户 商品")
	// eventWords name a single message or request.
	eventWords = strings.Fields("event message msg request req trace correlation causation")
	// neutralStems say nothing about the kind of case.
	neutralStems = []string{"", "biz", "business", "ref", "reference", "source", "target", "object", "entity", "aggregate", "data", "payload", "outtrade"}
)

// stemOf returns what a field identifies, such as "order" for orderSn, order_no, orderIds[] and order.id. It is empty for keys and
// bare bodies.
func stemOf(field string) string {
	if strings.HasPrefix(field, "(") {
		return ""
	}
	path := strings.Split(strings.ReplaceAll(strings.TrimPrefix(field, businessid.PropertyPrefix), "[]", ""), ".")
	for _, name := range slices.Backward(path) {
		stem := businessid.Fold(name)
		if stem == "uid" {
			return "user"
		}
		for _, ending := range idEndings {
			if ending != "s" || !strings.HasSuffix(stem, "ss") {
				stem = strings.TrimSuffix(stem, ending)
			}
		}
		if stem != "" {
			return stem
		}
	}
	return ""
}

func isNeutral(stem string) bool { return slices.Contains(neutralStems, stem) }

func endsWithAny(stem string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.HasSuffix(stem, word) })
}

// namedAlike reports whether two stems name the same kind of case, as "order" and "mainorder" do.
func namedAlike(a, b string) bool {
	return !isNeutral(a) && !isNeutral(b) && (strings.HasSuffix(a, b) || strings.HasSuffix(b, a))
}

// idFields returns the fields of a list that are not the keys.
func idFields(fields []string) []string {
	return slices.DeleteFunc(slices.Clone(fields), func(field string) bool { return field == trail.KeyField })
}
