package charset

import "testing"

// The encoded texts in this file come from iconv.

func TestBodyInTheDeclaredEncoding(t *testing.T) {
	for _, c := range []struct{ encoding, body, want string }{
		{"gbk", "{\"buyer\":\"\xd5\xc5\xc8\xfd\"}", `{"buyer":"张三"}`},
		{"GB2312", "\xd3\x86\x86\xce\xd2\xd1\xd6\xa7\xb8\xb6", "訂單已支付"},
		{"cp936", "\xcd\xf5\x86\xb4", "王喆"},
		{"gbk", "\xc1\xf5\x95\x34\xb2\x35\xcf\xe9 \x81\x30\x84\x365", "刘𠮷祥 ¥5"},
		{"gb18030", "{\"buyer\":\"\xed\x98\xd8S\xcb\xd9\xdf\\\"}", `{"buyer":"順豐速運"}`},
		{"latin1", "Gr\xf6\xdfe M\xfcller \x80\x80", "Größe Müller €€"},
		{"shift_jis", "\x93\x8c\x8b\x9e\x93s", "東京都"},
		{"big5", "\xad\x71\xb3\xe6", "訂單"},
	} {
		e, err := Lookup(c.encoding)
		if err != nil {
			t.Fatal(err)
		}
		if text, from := e.Body([]byte(c.body), false); string(text) != c.want || from != e {
			t.Errorf("%s: got %q from %v, want %q", c.encoding, text, from, c.want)
		}
		if text, from := e.Body([]byte(c.want), false); string(text) != c.want || from != UTF8 {
			t.Errorf("%s: UTF-8 was read as %q from %v", c.encoding, text, from)
		}
		if text, from := OfBodies().Body([]byte(c.body), false); string(text) != c.body || from != nil {
			t.Errorf("%s: without a declaration, got %q from %v", c.encoding, text, from)
		}
	}
}

func TestInvalidBodyIsNotConverted(t *testing.T) {
	for _, body := range []string{"\xd5\xc5\xd5", "\xff", "caf\xe9 "} {
		if text, from := GBK.Body([]byte(body), false); string(text) != body || from != nil {
			t.Errorf("%q: got %q from %v", body, text, from)
		}
	}
}

func TestByteOrderMarkOverridesTheEncoding(t *testing.T) {
	for _, file := range []string{"\ufeff张", "\xff\xfe\x20\x5f", "\xfe\xff\x5f\x20"} {
		for _, e := range []*Encoding{UTF8, GBK} {
			if text, valid := e.File([]byte(file)); string(text) != "张" || !valid {
				t.Errorf("%q in %s: got %q, %v", file, e.Name, text, valid)
			}
		}
	}
	if text, valid := GBK.File([]byte("\ufeff\xd5\xc5")); valid {
		t.Errorf("GBK after the mark of UTF-8 was read as %q", text)
	}
}
