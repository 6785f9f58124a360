package dev

import (
	"strings"
	"testing"
)

func TestBatchLine(t *testing.T) {
	for arg, want := range map[string]string{
		`test`:            `test`,
		`C:\订单\`:          `C:\订单\`,
		``:                `""`,
		`-Dtest=A,B`:      `"-Dtest=A,B"`,
		`a b\`:            `"a b\\"`,
		`a&b|c>d^e(f)`:    `"a&b|c>d^e(f)"`,
		`%PATH%!`:         `"%PATH%!"`,
		`say "hi" & exit`: `"say ""hi"" & exit"`,
		`a\"b`:            `"a\\""b"`,
	} {
		got, err := batchLine(`C:\R&D\mvn.cmd`, []string{arg})
		if want = `"C:\R&D\mvn.cmd" ` + want; got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", arg, got, err, want)
		}
	}
	if line, err := batchLine("mvn.cmd", []string{"a\nb"}); err == nil {
		t.Errorf("cmd.exe would cut off %q", line)
	}
}

func TestBatchLineCountsCharacters(t *testing.T) {
	if _, err := batchLine("mvn.cmd", []string{strings.Repeat("订", 8000)}); err != nil {
		t.Error(err)
	}
	if _, err := batchLine("mvn.cmd", []string{strings.Repeat("a", 8191)}); err == nil {
		t.Error("cmd.exe would ignore the line")
	}
}
