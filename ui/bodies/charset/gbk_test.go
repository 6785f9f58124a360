package charset

import (
	"bytes"
	"compress/gzip"
	"math/rand/v2"
	"testing"
)

// The encoded texts in this file come from iconv.

func TestIsGBK(t *testing.T) {
	for want, b := range map[string]string{
		`{"buyer":"张三"}`: "{\"buyer\":\"\xd5\xc5\xc8\xfd\"}",
		"訂單已支付":          "\xd3\x86\x86\xce\xd2\xd1\xd6\xa7\xb8\xb6",
		"王喆":             "\xcd\xf5\x86\xb4",
		"刘𠮷祥 ¥5":         "\xc1\xf5\x95\x34\xb2\x35\xcf\xe9 \x81\x30\x84\x365",
		"平台":             "\xc6\xbd\xcc\xa8", // also valid UTF-8
		"郑伟":             "\xd6\xa3\xce\xb0", // likewise
		"张三\uFFFD":       "\xd5\xc5\xc8\xfd\xd5",
		`{"buyer":"陳志誠","note":"請盡快發貨","orderNo":"SO9000003"}`: "{\"buyer\":\"\xea\x90\xd6\xbe\xd5\\\",\"note\":\"\xd5\x88\xb1M\xbf\xec\xb0l\xd8\x9b\",\"orderNo\":\"SO9000003\"}",
		`{"buyer":"張國榮"}`:  "{\"buyer\":\"\x8f\x88\x87\xf8\x98s\"}",
		`{"buyer":"順豐速運"}`: "{\"buyer\":\"\xed\x98\xd8S\xcb\xd9\xdf\\\"}",
		`{"buyer":"魏巍"}`:   "{\"buyer\":\"\xce\xba\xce\xa1\"}",
		`{"buyer":"劉偉"}`:   "{\"buyer\":\"\x84\xa2\x82\xa5\"}",
		`請盡快發貨，謝謝`:         "\xd5\x88\xb1M\xbf\xec\xb0l\xd8\x9b\xa3\xac\xd6x\xd6x",
		`張國榮`:              "\x8f\x88\x87\xf8\x98s",
	} {
		if got := string(FromGBK([]byte(b))); !IsGBK([]byte(b)) || got != want {
			t.Errorf("%s: IsGBK is %v, and the text is %q", want, IsGBK([]byte(b)), got)
		}
	}
}

func TestOtherBodiesAreNotGBK(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte("\xd5\xc5\xc8\xfd"))
	_ = z.Close()
	for name, b := range map[string]string{
		"empty": "", "ASCII": "order", "Chinese": "订单", "German": "Zürich", "Russian": "аллея", "short Russian": "да", "units": "5 °C ½",
		"cut UTF-8":           "订单已支付"[:14],
		"damaged UTF-8":       "\xb0" + "张三丰",
		"cut after one byte":  "订\xe5SO-1001",
		"cut after two bytes": "订\xe5\x8dSO-1001",
		"Latin-1":             "Gr\xf6\xdfe M\xfcller",
		"Windows-1251":        "\xc7\xe0\xea\xe0\xe7 \xee\xef\xeb\xe0\xf7\xe5\xed",
		"EUC-KR":              "\xc1\xd6\xb9\xae\xc0\xcc \xbf\xcf\xb7\xe1\xb5\xc7\xbe\xfa\xbd\xc0\xb4\xcf\xb4\xd9",
		"Shift JIS":           "\x92\x8d\x95\xb6\x82\xaa\x8a\xae\x97\xb9\x82\xb5\x82\xdc\x82\xb5\x82\xbd",
		"Big5":                "\xad\x71\xb3\xe6\xa4\x77\xb8\x67\xa4\xe4\xa5\x49\xa7\xb9\xa6\xa8",
		"Protobuf":            "\x0a\x04\xd5\xc5\xc8\xfd\x10\x01",
		"Hessian":             "H\x04name\x02张三\x03age\xa2Z",
		"French JSON":         "{\"a\":\"\xe9l\xe9ment\",\"b\":\"\xe9l\",\"c\":\"H\xe9l\xe8ne\"}",
		"German JSON":         "{\"a\":\"Gr\xf6\xdfe\",\"b\":\"M\xfcller\"}",
		"Windows-1252 JSON":   "{\"a\":\"it\x92s \x8a\xe1rka\x92s\"}",
		"Windows-1251 JSON":   "{\"a\":\"\xf2\xe5\xf1\xf2\",\"b\":\"\xec\xee\xf1\xea\xe2\xe0\"}",
		"Shift JIS JSON":      "{\"a\":\"\x93\x8c\x8b\x9e\x93s\x90V\x8fh\x8b\xe6\"}",
		"Greek unit":          "{\"unit\":\"\xce\xbc\xce\xa9\"}",
		"gzip":                packed.String(),
	} {
		if IsGBK([]byte(b)) {
			t.Errorf("%s is taken for GBK: %s", name, FromGBK([]byte(b)))
		}
	}
	r, b := rand.NewChaCha8([32]byte{}), make([]byte, 64)
	for range 20_000 {
		if _, _ = r.Read(b); IsGBK(b) {
			t.Errorf("the random bytes %x are taken for GBK", b)
		}
	}
}
