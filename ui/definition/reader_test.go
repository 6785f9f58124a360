package definition

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/xlsx"
)

// optionsOf returns the samples of a ChoiceError about field, by their values.
func optionsOf(err error, field string) map[string]string {
	options := map[string]string{}
	if e, ok := errors.AsType[*ChoiceError](err); ok && e.Field == field {
		for _, o := range e.Options {
			options[o.Value] = o.Sample
		}
	}
	return options
}

// Both kinds of table read UTF-8, offer any other encoding, and never read the file as another.
func TestEncodings(t *testing.T) {
	for name, words := range map[string]string{
		"utf-8":        "平台 café Büro Łódź Київ заказ 5μs £5 à 주문 ✓ 🙂 да",
		"gbk":          "支付 订单中心 运营",
		"windows-1252": "Büro Bestätigungen–shop’s Größe café ação à5€ crème",
		"windows-1250": "účet Płatności",
		"windows-1251": "заказы",
		"windows-1254": "satış",
		"shift_jis":    "決済チーム",
		"euc-kr":       "주문",
		"big5":         "訂單",
	} {
		e, _ := htmlindex.Get(name)
		for word := range strings.FieldsSeq(words) {
			file := File{Data: []byte(encode(t, e, "name;team\r\na-1;"+word+"\r\n"))}
			if name != "utf-8" {
				_, tableErr := ReadTable[api.TopicDefinition](file)
				_, keysErr := ReadKeys(file, "team", 10)
				if optionsOf(tableErr, api.ChooseEncoding)[name] != word || optionsOf(keysErr, api.ChooseEncoding)[name] != word {
					t.Errorf("%s in %s is not offered: %v; %v", word, name, tableErr, keysErr)
				}
				file.Encoding = strings.ToUpper(name)
			}
			if got, err := ReadTable[api.TopicDefinition](file); err != nil || *got.Definitions[0].Team != word {
				t.Errorf("%s in %s: got %+v, %v", word, name, got, err)
			}
			if got, err := ReadKeys(file, "team", 10); err != nil || got.Keys[0] != word {
				t.Errorf("%s in %s: got %q, %v", word, name, got.Keys, err)
			}
		}
	}
	for _, word := range []string{"平台", "系统", "目录"} { // in GBK, each is valid UTF-8 too
		e, _ := htmlindex.Get("gbk")
		if text, err := (File{Data: []byte(encode(t, e, word)), Encoding: "gbk"}).Text(); text != word {
			t.Errorf("%s: got %q, %v", word, text, err)
		}
	}
	for _, f := range []File{{Data: []byte("a"), Encoding: "ansi"}, {Data: []byte("B\xfcro"), Encoding: "utf-8"}, {Data: []byte("café caf\xe9")}} {
		if text, err := f.Text(); err == nil {
			t.Errorf("%q was read as %q", f, text)
		}
	}
}

// sheets returns a workbook. Each sheet is written as its name and its rows, separated by slashes.
func sheets(t *testing.T, all ...string) []byte {
	var b bytes.Buffer
	var err error
	w := xlsx.New(&b)
	for _, sheet := range all {
		rows := strings.Split(sheet, "/")
		err = errors.Join(err, w.Sheet(rows[0], strings.Split(rows[1], ",")...))
		for _, row := range rows[2:] {
			first, second, _ := strings.Cut(row, ",")
			err = errors.Join(err, w.Row(first, second))
		}
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestChoiceOfSheet(t *testing.T) {
	const plain = "/name,team/billing,pay"
	for _, c := range []struct {
		sheets  []string // the last one has the group
		options int
	}{
		{[]string{"Topics/name,team/orders,pay", "Groups" + plain}, 0},
		{[]string{"主题列表/name,team/orders,pay", "Sheet2" + plain}, 0},
		{[]string{"Sheet1/name,queues/orders,4", "Sheet2" + plain}, 0},
		{[]string{"Sheet1/Topics/name,team/orders,pay", "Sheet2" + plain}, 0},
		{[]string{"Start/name,required/maxRetries,0 to 16/team,owner", "Sheet2" + plain}, 0},
		{[]string{"Example/name,team/my-group,my-team", "Template/name,team", "Data" + plain}, 0},
		{[]string{"Groups/name,team/audit,pay", "Notes/ask finance", "Staging" + plain}, 2},
		{[]string{"Topics" + plain}, 1},
	} {
		file := File{Data: sheets(t, c.sheets...)}
		got, err := ReadTable[api.GroupDefinition](file)
		if c.options > 0 {
			file.Sheet, _, _ = strings.Cut(c.sheets[len(c.sheets)-1], "/")
			if options := optionsOf(err, api.ChooseSheet); len(options) != c.options || options[file.Sheet] != "billing pay" {
				t.Errorf("%q: got the options %q, %v", c.sheets, options, err)
			}
			got, err = ReadTable[api.GroupDefinition](file)
		}
		if err != nil || len(got.Definitions) != 1 || got.Definitions[0].Name != "billing" || len(got.Ignored) != len(c.sheets)-1 {
			t.Errorf("%q: got %+v, %v", c.sheets, got, err)
		}
	}
}

func TestTextFormulasOutsideQuotesOnly(t *testing.T) {
	got, err := ReadTable[api.TopicDefinition](File{Data: []byte("name,description\r=\"007\",\"a,=\"\"b\"\"\nc\"\r")})
	if want := []api.TopicDefinition{{Name: "007", Description: new("a,=\"b\"\nc")}}; err != nil || !reflect.DeepEqual(got.Definitions, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}
