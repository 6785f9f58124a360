package definition

import (
	"archive/zip"
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/contrailmq/contrail/ui/api"
)

func encode(t *testing.T, e encoding.Encoding, text string) string {
	t.Helper()
	out, err := e.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// workbook returns a workbook as spreadsheet programs save it: with shared strings, cell references and gaps.
func workbook(t *testing.T, rows string, headers ...string) string {
	t.Helper()
	const schemas = "http://schemas.openxmlformats.org/"
	const main = ` xmlns="` + schemas + `spreadsheetml/2006/main"`
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, text := range map[string]string{
		"xl/workbook.xml": `<workbook` + main + ` xmlns:r="` + schemas + `officeDocument/2006/relationships">` +
			`<sheets><sheet name="Old" state="hidden" r:id="none"/>` +
			`<sheet name="List" sheetId="2" r:id="sheet"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships xmlns="` + schemas + `package/2006/relationships">` +
			`<Relationship Id="sheet" Target="/xl/worksheets/sheet2.xml"/>` +
			`<Relationship Id="s" Type="x/sharedStrings" Target="sharedStrings.xml"/></Relationships>`,
		"xl/sharedStrings.xml": `<sst` + main + `><si><t>Topic</t></si><si><t>Queues</t></si><si><t>Type</t></si><si><t>Team</t></si>` +
			`<si><r><t>ord</t></r><r><t>ers</t></r></si><si><t>FIFO</t></si><si><t>支付</t><rPh><t>zhifu</t></rPh></si>` +
			`<si><t>` + strings.Repeat("x", 30_000) + `</t></si></sst>`,
		"xl/worksheets/sheet2.xml": `<worksheet><sheetData><row r="2"><c r="B2" t="s"><v>0</v></c><c r="C2" t="s"><v>1</v></c>` +
			`<c r="E2" t="s"><v>2</v></c><c r="F2" t="s"><v>3</v></c>` + strings.Join(headers, "") + `</row>` + rows + `</sheetData></worksheet>`,
	} {
		w, err := z.Create(name)
		if err == nil {
			_, err = w.Write([]byte(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestReadTableAsPeopleSaveIt(t *testing.T) {
	const chinese = "主题名称,队列数（每个Broker）,消息类型,负责团队\r\norders,16,顺序消息,支付\r\n"
	want := []api.TopicDefinition{{Name: "orders", Queues: new(int32(16)), Type: new("FIFO"), Team: new("支付")}}
	for name, file := range map[string]string{
		"BOM":        "\ufeffname,queues,type,team\norders,16,FIFO,支付",
		"semicolons": "sep=;\r\n NAME ;Write Queues;Type;TEAM;\r\n;;;;\r\n\r\norders ; 16,0;FIFO; \"支付\";\r\n",
		"title":      "Topics\n\nname,queues,type,team\norders,１６,FIFO,支付\nname,queues,type,team\n",
		"fenced":     "```csv\nname,queues,type,team\norders,16,FIFO,支付\n```\n",
		"CR":         "name,queues,type,team\rorders,16,FIFO,支付\r",
		"padded":     strings.ReplaceAll("name,queues,type,team\norders,16,FIFO,支付\n", "\n", strings.Repeat(",", 16_380)+"\n"),
		"Chinese":    chinese,
		"GBK":        encode(t, simplifiedchinese.GBK, chinese),
		"UTF-16": encode(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
			"topic\trunbook\tqueues\ttype\tteam\r\norders\t\t16\tFIFO\t支付\r\n"),
		"XLSX": workbook(t, `<row r="4"><c r="B4" t="s"><v>4</v></c><c r="C4"><f>4*4</f><v>16</v></c>`+
			`<c r="E4" t="s"><v>5</v></c><c r="F4" t="s"><v>6</v></c></row><row r="9"><c r="B9" s="1"/></row>`),
	} {
		declared := map[string]string{"GBK": "gbk"}[name]
		got, err := ReadTable[api.TopicDefinition](File{Data: []byte(file), Encoding: declared})
		if err != nil || !reflect.DeepEqual(got.Definitions, want) || len(got.Ignored) != 0 {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestRunbookFromALinkFormula(t *testing.T) {
	got, err := ReadTable[api.TopicDefinition](File{Data: []byte(workbook(t, `<row r="3"><c r="B3" t="s"><v>4</v></c><c r="G3" t="str">`+
		`<f>HYPERLINK("https://wiki.example/z","see")</f><v>see</v></c></row>`, `<c r="G2" t="str"><v>runbook</v></c>`))})
	if err != nil || len(got.Definitions) != 1 || *got.Definitions[0].Runbook != "https://wiki.example/z" {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestReadTableReportsRowsAndIgnoredColumns(t *testing.T) {
	got, err := ReadTable[api.GroupDefinition](File{Data: []byte("消费组,顺序消费,cost center\n\nbilling,是,7\naudit,,8\n")})
	want := []api.GroupDefinition{{Name: "billing", Ordered: new(true)}, {Name: "audit"}}
	if err != nil || !reflect.DeepEqual(got.Definitions, want) || !slices.Equal(got.Rows, []int{3, 4}) ||
		!slices.Equal(got.Ignored, []string{"cost center"}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestReadTableIgnoresTotalsAndRedundantAliases(t *testing.T) {
	got, err := ReadTable[api.TopicDefinition](File{Data: []byte("name,queues,Remark,description\na,2,x,y\nb,3\nTotal,5\n")})
	if err != nil || len(got.Definitions) != 2 || *got.Definitions[0].Description != "y" ||
		!slices.Equal(got.Ignored, []string{"Remark", "Total"}) {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := ReadTable[api.TopicDefinition](File{Data: []byte("name,queues\na,2\nb,3\ntotal,4\n")}); len(got.Definitions) != 3 {
		t.Errorf("a topic named total: got %+v, %v", got, err)
	}
}

func TestReadTableRejects(t *testing.T) {
	for file, want := range map[string]string{
		"":                             "no entries",
		"name,queues\n":                "no entries",
		"orders,8\n":                   "header with a name column",
		"name,queues\na,8\nb,1.024\n":  `row 3: invalid queues "1.024"`,
		"name,description\na,b, c\n":   "column 3, which has no header",
		"name,topic\na,b\n":            "both give the name",
		"name,maxRetries\nbilling,3\n": "lists consumer groups",
		"name,team\na,\"b\nc,d\n":      "line 2",
		"name,team\na,B\x00ro\n":       "not text",
		"\xd0\xcf\x11\xe0":             "save it as XLSX",
		workbook(t, `<row r="3"><c r="B3" t="e"><v>#REF!</v></c></row>`): "row 3, column 2",
		workbook(t, `<row r="3"><c r="XFD3"><v>1</v></c></row>`):         "256 columns",
	} {
		if _, err := ReadTable[api.TopicDefinition](File{Data: []byte(file)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", file, err, want)
		}
	}
}

// A small file must not be able to exhaust the memory or the CPU of the node that reads it.
func TestReadTableLimits(t *testing.T) {
	for want, file := range map[string]string{
		"more than 100000 rows": "name\n" + strings.Repeat("a\n", 100_000),
		"row 1 has 301 columns": "name" + strings.Repeat(",x", 300),
		"16 MiB of text":        workbook(t, strings.Repeat(`<row><c t="s"><v>7</v></c></row>`, 600)),
		"more than 64 deep":     workbook(t, strings.Repeat("<a>", 100)),
		"text exceeds 1 MiB":    workbook(t, "<row"+strings.Repeat(` a=""`, 300_000)+"/>"),
		"closed by </b>":        workbook(t, "<a></b>"),
	} {
		if _, err := ReadTable[api.TopicDefinition](File{Data: []byte(file)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
