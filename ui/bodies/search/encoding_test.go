package search

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
)

// These texts were encoded with iconv.
const (
	zhangSan = "\xd5\xc5\xc8\xfd" // 张三
	bing     = "\x95\x5c"         // 昞, which ends in a backslash
	shang    = "\x81\x41"         // 丄, which ends in an A
	kunZhe   = "\x88\xd2\x86\xb4" // 堃喆, which are both rare
	xieXie   = "\xd0\xbb\xd0\xbb" // 谢谢, which is лл in UTF-8
	qianQian = "\xc7\xae\xd9\xbb" // 钱倩, which is valid UTF-8 too
)

type matchCase struct {
	q          Query
	body, want string // want is the excerpt, or empty if there is no match
}

func checkMatches(t *testing.T, cases []matchCase) {
	t.Helper()
	for _, c := range cases {
		for _, v := range []message.View{plain(c.body), compressed(c.body)} {
			got := matcher(t, c.q).match(t.Context(), v, nil)
			if e := got.excerpt; got.matches != (c.want != "") || got.gap != "" || e.Before+e.Match+e.After != c.want {
				t.Errorf("%+v in %q: got %+v, want %q", c.q, c.body, got, c.want)
			}
		}
	}
}

func TestMatchGBK(t *testing.T) {
	charsettest.DeclareBodies(t, "gbk")
	const order = `{"buyer":"` + zhangSan + bing + `","note":"` + shang + `-1 \u674e","n":7}`
	const decodedOrder = `{"buyer":"张三昞","note":"丄-1 \u674e","n":7}`
	checkMatches(t, []matchCase{
		{Query{Text: "张三"}, order, decodedOrder},
		{Query{Text: "三"}, order, decodedOrder},
		{Query{Text: `BUYER":"张`}, order, decodedOrder},
		{Query{Text: "note"}, order, decodedOrder},
		{Query{Text: "李"}, order, `{"buyer":"张三昞","note":"丄-1 李","n":7}`},
		{Query{Text: "张四"}, order, ""},
		{Query{Text: "湃"}, order, ""},                     // C5 C8, the middle of 张三
		{Query{Text: "SO-1"}, "订\xe5\x8dSO-1", "订··SO-1"}, // cut UTF-8 that is valid GBK, where S is a second byte
		{Query{Condition: `text.contains("SO-1")`}, "订\xe5\x8dSO-1", "订··SO-1"},
		{Query{Text: "A-1"}, zhangSan + shang + "-1", "·····A-1"}, // the stored bytes always count, so the second byte of 丄 matches too
		{Query{Text: "，"}, zhangSan + "\xa3\xac", "张三，"},
		{Query{Text: "堃喆"}, kunZhe, "堃喆"},
		{Query{Text: "喆"}, kunZhe, "堃喆"},
		{Query{Text: "谢谢"}, xieXie, "谢谢"},
		{Query{Text: "钱倩"}, "name=" + qianQian, "name=钱倩"},
		{Query{Text: "лл"}, xieXie, "лл"},
		{Query{Text: "ƽ"}, "\xc6\xbd\xcc\xa8", "\xc6\xbd\xcc\xa8"},
		{Query{Text: "张三"}, "1\x01" + zhangSan + "\x01", "1·张三·"},
		{Query{Text: "张三"}, "张三丰\xb0", "张三丰·"},
		{Query{Text: "Zü"}, "Zü 订\xe5\x8dd", "Zü 订··d"}, // damaged UTF-8 that is valid GBK
		{Query{Condition: `body.buyer == "张三昞"`}, order, decodedOrder},
		{Query{Condition: `body.n == 7 && size(body.buyer) == 3`}, order, decodedOrder},
		{Query{Condition: `body.buyer != "张三昞"`}, order, ""},
		{Query{Condition: `text.contains("堃喆")`}, kunZhe, "堃喆"},
		{Query{Condition: `text.contains("Lü")`}, zhangSan + " L\xa8\xb9", "张三 Lü"}, // GBK has ü too
		{Query{Condition: `text.contains("张三") || text.contains("José")`}, zhangSan + " Jos\xe9\xaa", "张三 Jos楠"},
		{Query{Condition: `text.contains("张") && !text.contains("José")`}, zhangSan + " Jos\xe9\xaa", "张三 Jos楠"},
		{Query{Text: "谢"}, xieXie, "谢谢"},
		{Query{Text: "张"}, "1\x01" + zhangSan + "\x01", "1·张三·"},
	})
	got := matcher(t, Query{Text: "张三"}).match(t.Context(), plain("a"+zhangSan+bing), nil)
	if want := (api.Excerpt{Before: "a", Match: "张三", After: "昞"}); got.excerpt != want {
		t.Errorf("got %+v, want %+v", got.excerpt, want)
	}
}

func TestMatchWestern(t *testing.T) {
	charsettest.DeclareBodies(t, "windows-1252")
	const order = "{\"buyer\":\"M\xfcller\",\"city\":\"Z\xfcrich\",\"total\":\"5 \x80\"}" // from iconv
	const decodedOrder = `{"buyer":"Müller","city":"Zürich","total":"5 €"}`
	checkMatches(t, []matchCase{
		{Query{Text: "Müller"}, order, decodedOrder},
		{Query{Text: "ZÜRICH"}, order, decodedOrder},
		{Query{Text: "ZÜRICH", MatchCase: true}, order, ""},
		{Query{Text: "5 €"}, order, decodedOrder},
		{Query{Text: "Möller"}, order, ""},
		{Query{Text: "café"}, "caf\xe9", "café"}, // its end could also be cut UTF-8
		{Query{Text: "müller"}, "\x00\x01M\xdcLLER\x00", "··MÜLLER·"},
		{Query{Condition: `text.contains("MÜLLER")`}, "\x00\x01M\xdcLLER\x00", "··MÜLLER·"},
		{Query{Condition: `body.buyer == "Müller"`}, order, decodedOrder},
		{Query{Condition: `body.buyer != "Müller"`}, order, ""},
		{Query{Condition: `text.contains("Zürich")`}, order, decodedOrder},
		{Query{Text: "Conceição"}, "CONCEI\xc7\xc3O", "CONCEIÇÃO"}, // C7 C3 is a common character in GBK
		{Query{Condition: `body.name == "CONCEIÇÃO"`}, "{\"name\":\"CONCEI\xc7\xc3O\"}", `{"name":"CONCEIÇÃO"}`},
	})
}

func TestMatchWithoutDeclaration(t *testing.T) {
	checkMatches(t, []matchCase{
		{Query{Text: "谢"}, xieXie, ""},
		{Query{Text: "谢谢"}, "аллея", ""},
		{Query{Text: "Ã"}, "Zürich", ""}, // C3, the first byte of ü
		{Query{Text: "é"}, "\x00\x01\xe9", ""},
		{Query{Text: "张"}, "1\x01" + zhangSan + "\x01", ""},
		{Query{Condition: `text.contains("Zürich")`}, "Zürich, Gen\xc3", "Zürich, Gen·"}, // cut UTF-8
		{Query{Condition: `text.matches("(?i)MÜLLER")`}, "Müller, Gen\xc3", "Müller, Gen·"},
		{Query{Condition: `text.contains("Привет") || text.contains("€")`}, "Привет, ми\xd1", "Привет, ми·"},
		{Query{Condition: `text.contains("Zürich")`}, "Zürich, Gen\xc3ve", "Zürich, Gen·ve"}, // damaged UTF-8 that is valid GBK
		{Query{Condition: `text.contains("Zürich")`}, "Zürich M\xfcller", "Zürich M·ller"},
		{Query{Condition: `text.contains("SO-1")`}, "订\xe5\x8dSO-1", "订··SO-1"},
		{Query{Text: "absent"}, zhangSan, ""},
	})
}

// A search must not claim that a text is absent from a body that it cannot read.
func TestUnknownEncodingIsAGap(t *testing.T) {
	for _, c := range []matchCase{
		{q: Query{Text: "张三"}, body: zhangSan},
		{q: Query{Text: "Müller"}, body: "M\xfcller"},
		{q: Query{Condition: `body.buyer == "张三"`}, body: `{"buyer":"` + zhangSan + `"}`},
		{q: Query{Text: "Õ"}, body: zhangSan},
		{q: Query{Text: "è"}, body: "订单\xe5\x8d1"},
		{q: Query{Text: "Ã"}, body: "Müller, Gen\xc3"},
		{q: Query{Condition: `!text.contains("Zürich")`}, body: "Zürich, Gen\xc3ve"},
	} {
		if got := matcher(t, c.q).match(t.Context(), plain(c.body), nil); got.matches || got.gap != api.GapEncoding {
			t.Errorf("%+v in %q: got %+v", c.q, c.body, got)
		}
	}
}

// A search does not convert UTF-8, whether or not the text is there.
func TestUTF8IsNotConverted(t *testing.T) {
	charsettest.DeclareBodies(t, "gbk")
	v := plain(`{"buyer":"李四","city":"Zürich"}`)
	for _, text := range []string{"张三", "李四", "Genève", "absent", "buyer"} {
		m := matcher(t, Query{Text: text})
		m.body = m.decoder.Convert(v, nil)
		if n := testing.AllocsPerRun(10, func() { m.find(&m.body) }); n > 0 {
			t.Errorf("%s: %v allocations", text, n)
		}
	}
}
