package messages

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/broker/state/message"
)

func TestPrintDecompressesBody(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte("plain text"))
	_ = z.Close()
	for stored, want := range map[string]string{packed.String(): `"body":"plain text"`,
		"nonsense": "cannot be decompressed"} {
		v, err := message.Parse(message.Append(nil,
			&message.Draft{Topic: []byte("orders"), Body: []byte(stored), SysFlag: 1}))
		if err != nil {
			t.Fatal(err)
		}
		var out, warnings strings.Builder
		p := &printer{out: &out, warnings: &warnings}
		if err := p.print(&client.Message{View: v}); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q, %v; want %s", &out, err, want)
		}
	}
}

// Only a terminal gets the decoded text. Files and pipes get the original bytes.
func TestPrintGBK(t *testing.T) {
	const body = "\xd5\xc5\xc8\xfd" // from iconv
	v := message.View(message.Append(nil, &message.Draft{Topic: []byte("orders"), Body: []byte(body)}))
	onlyBody := []formatPart{{field: 'b'}}
	for want, p := range map[string]*printer{"张三": {parts: onlyBody, terminal: true, encoding: charset.GBK},
		"(binary, 4 bytes)":       {parts: onlyBody, terminal: true, encoding: charset.UTF8},
		body:                      {parts: onlyBody, encoding: charset.GBK},
		`"bodyBase64":"1cXI/Q=="`: {terminal: true}} {
		var out strings.Builder
		p.out = &out
		if err := p.print(&client.Message{View: v}); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q, %v; want %q", &out, err, want)
		}
	}
}

func TestReadable(t *testing.T) {
	if readable([]byte("a\x00")) || readable([]byte("\xff")) || !readable([]byte("Zürich\x1b")) {
		t.Error("readable does not distinguish text from binary data")
	}
}
