package businessid

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
)

func TestGBKCharacterDoesNotEscapeAQuote(t *testing.T) {
	charsettest.DeclareBodies(t, "gbk")
	var s Scanner
	for body, want := range map[string]string{
		`{"name":"王昞","orderId":"A17"}`:                     "orderId=A17",
		`{"name":"誠","shop":"𠀀錦","orderId":"A17"}`:          "orderId=A17",
		`{"note":"说\"誠\"好\\","name":"誠","orderId":"A17"}`:   "orderId=A17",
		`{"data":"{\"name\":\"誠\",\"orderId\":\"A17\"}"}`:   "data.orderId=A17",
		`Order{name='誠', orderId='A17', note='it is paid'}`: "orderId=A17",
	} {
		encoded, err := simplifiedchinese.GB18030.NewEncoder().String(body)
		if err != nil || strings.Count(encoded, `\`) == strings.Count(body, `\`) {
			t.Fatalf("%s has no character that ends in a backslash: %v", body, err)
		}
		r := s.Scan(stored(encoded, 0), Auto)
		if pairs(r) != want || r.State != Complete || r.Irregular != (body[0] != '{') {
			t.Errorf("%s: got %q, %s, irregular %v; want %q", body, pairs(r), r.State, r.Irregular, want)
		}
	}
}

func TestEscapesInOtherEncodingsAreKept(t *testing.T) {
	for name, body := range map[string]string{
		"UTF-8":                `{"note":"说\"好","orderId":"A17"}`,
		"truncated UTF-8":      `{"note":"说\"好","orderId":"A17","more":"` + "好"[:2],
		"Latin-1":              "{\"note\":\"caf\xe9\\\"\",\"orderId\":\"A17\"}",
		"GBK escaped bytewise": "{\"name\":\"\xd5\\\\\",\"orderId\":\"A17\"}",
	} {
		if got := pairs(new(Scanner).Scan(stored(body, 0), Auto)); got != "orderId=A17" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// The bytes are from iconv.
func TestChineseNamesInGBK(t *testing.T) {
	const orderNumber, phoneNumber = "\xb6\xa9\xb5\xa5\xba\xc5", "\xca\xd6\xbb\xfa\xba\xc5"
	body := `{"` + phoneNumber + `":"A99","` + orderNumber + `":"A17"}`
	if r := new(Scanner).Scan(stored(body, 0), Auto); r.State != Unreadable {
		t.Errorf("without a declaration: got %q, %s", pairs(r), r.State)
	}
	charsettest.DeclareBodies(t, "gbk")
	if r := new(Scanner).Scan(stored(body, 0), Auto); pairs(r) != "订单号=A17" || r.State != Complete {
		t.Errorf("got %q, %s", pairs(r), r.State)
	}
}
