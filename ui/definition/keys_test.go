package definition

import (
	"bytes"
	"encoding/csv"
	"errors"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/contrailmq/contrail/ui/xlsx"
)

func keysWorkbook(t testing.TB) string {
	var b bytes.Buffer
	w := xlsx.New(&b)
	for _, err := range []error{w.Sheet("Notes", "Exported by finance"), w.Sheet("Data", "Amount", "订单号"), w.Row(5, "a-1"),
		w.Row(6, "b-2"), w.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}

func TestColumnsWithABareQuoteAreNotKeys(t *testing.T) {
	if got, err := ReadKeys(File{Data: []byte("ORD-1,27\" monitor\nORD-2,cable")}, "", 10); !errors.Is(err, csv.ErrBareQuote) {
		t.Errorf("got %q, %v", got.Keys, err)
	}
}

func TestReadKeys(t *testing.T) {
	for _, c := range []struct{ file, column, want string }{
		{"a-1\nb-2\n", "", "a-1 b-2"},
		{"\ufeff a-1 \r\n\r\nb-2\r\na-1", "", "a-1 b-2"},
		{"a-1\r\nb\"2\r\n\r\nc,3\r\n\"d-4\"\r\n", "", `a-1 b"2 c,3 d-4`},
		{"a-1\rb-2\r", "", "a-1 b-2"},
		{"a-1, b-2;c-3 d-4\n", "", "a-1 b-2 c-3 d-4"},
		{`["a-1", "b-2"]`, "", "a-1 b-2"},
		{"alpha\nbeta\ngamma", "", "alpha beta gamma"},
		{"Key\nalpha\nbeta", "", "alpha beta"},
		{"invoice_ref\na-1\nb-2", "", "a-1 b-2"},
		{"Orders of May 2026\n\nOrder ID\na-1\nb-2\nTotal", "", "a-1 b-2"},
		{"# from the ledger\na-1\nb-2", "", "a-1 b-2"},
		{"Orders\namount;Order No.;id\n1,5;a-1;7\n2,5;b-2;8\n4;Total;", "", "a-1 b-2"},
		{"sep=;\nkey;n\na-1;1\nb-2;2", "", "a-1 b-2"},
		{"keys,row\r\na-1 b-2,once\r\n'=c,dead\r\n", "", "a-1 b-2 =c"},
		{"key,n\n=\"0012\",1\n'0013,2", "", "0012 0013"},
		{"key\n1001.0\n1002.0", "", "1001 1002"},
		{"key\n1.0\n1.1", "", "1.0 1.1"},
		{"ref\tkey\na-1\tx\nb-2\ty", "Ref", "a-1 b-2"},
		{"7,a-1\n8,b-2", "2", "a-1 b-2"},
		{"n,ref\n7,a-1\n8,b-2", "2", "a-1 b-2"},
		{"key,n\na-1,1\nkey,n\nb-2,2", "", "a-1 b-2"},
		{keysWorkbook(t), "", "a-1 b-2"},
	} {
		got, err := ReadKeys(File{Data: []byte(c.file)}, c.column, 10)
		if err != nil || !slices.Equal(got.Keys, strings.Fields(c.want)) {
			t.Errorf("%.60q: got %q, %v, want %q", c.file, got.Keys, err, c.want)
		}
	}
}

func TestReadKeysInGBK(t *testing.T) {
	for text, want := range map[string]string{"订单号\na-1\n": "a-1", "订单ID\na-1\n": "a-1", "快递单号\n风控-1\n": "风控-1",
		"单据编号\na-1\n": "a-1"} {
		got, err := ReadKeys(File{Data: []byte(encode(t, simplifiedchinese.GBK, text)), Encoding: "gbk"}, "", 10)
		if err != nil || !slices.Equal(got.Keys, []string{want}) {
			t.Errorf("%q: got %q, %v, want %q", text, got.Keys, err, want)
		}
	}
}

func TestReadKeysReportsWhatItLeftOut(t *testing.T) {
	got, err := ReadKeys(File{Data: []byte("Daily report\nkey,n\na-1,1\na-1,2\n,3\nTotal,6")}, "", 10)
	if err != nil || got.Column != "key" || got.Duplicates != 1 || !slices.Equal(got.Ignored, []int{1, 5, 6}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestReadKeysRejects(t *testing.T) {
	for _, c := range []struct{ file, column, want string }{
		{" \n", "", "no keys"},
		{"key\n", "", "no keys"},
		{"ref,n\na-1,1\nb-2,2", "", `choose the column by its name or number: 1 "ref", 2 "n"`},
		{"ref,n\na-1,1", "code", `no column is named "code"`},
		{"ref,n\na-1,1", "0", "invalid column 0"},
		{"order id,order no\na-1,b-1", "", "may both have the keys"},
		{"key\n1.23457E+17", "", "row 2: the spreadsheet program rounded"},
		{"key\n2E+15", "", "row 2: the spreadsheet program rounded"},
		{"key\n\xc1\xd6\xb9\xae-1", "", `euc-kr ("주문-1")`},
		{"key\n\xe7\xe0\xea\xe0\xe7\xfb-1", "", `windows-1251 ("заказы-1")`},
		{"a1\na2\na3\na4", "", "more than 3 keys"},
		{"\xd0\xcf\x11\xe0", "", "XLS"},
	} {
		if got, err := ReadKeys(File{Data: []byte(c.file)}, c.column, 3); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %q, %v, want the error %q", c.file, got.Keys, err, c.want)
		}
	}
}

func FuzzReadKeys(f *testing.F) {
	f.Add([]byte("title\nkey;n\n=\"01\";1\n"), "")
	f.Add([]byte("a,b\n1,2"), "2")
	f.Add([]byte(keysWorkbook(f)), "Amount")
	f.Fuzz(func(t *testing.T, file []byte, column string) {
		got, err := ReadKeys(File{Data: file}, column, 50)
		distinct := len(slices.Compact(slices.Sorted(slices.Values(got.Keys))))
		if err == nil && (distinct == 0 || distinct > 50 || distinct != len(got.Keys) || slices.Contains(got.Keys, "")) {
			t.Errorf("got %q", got.Keys)
		}
	})
}
