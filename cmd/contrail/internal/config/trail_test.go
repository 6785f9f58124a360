package config

import (
	"strings"
	"testing"
)

func TestShardListErrors(t *testing.T) {
	for list, want := range map[string]string{
		"a:1,b:1;c:1": "",
		"a:1,a:1":     "", // released versions accept a repeated replica
		"a:1;;b:1":    "server 2 of 3 is empty",
		"a:1,b:1;":    "server 3 of 3 is empty",
		"a:1;b:x":     "server 2 of 2 must be host:port",
		"a:1,b:1;B:1": "b:1 is listed in shards 1 and 2",
	} {
		_, err := ClickHouseAddress("clickhouse://user:secret@" + list + "/contrail?cluster=main")
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s: got %v, want %q", list, err, want)
		}
	}
}

func TestMisplacedPasswordIsNotQuoted(t *testing.T) {
	for text, want := range map[string]string{
		"clickhouse://ch:8123;user=me;password=hunter2/db":           "options must follow a ?",
		"clickhouse://ch:8123;user=me;password=hunter2/db?cluster=c": "options must follow a ?",
		"clickhouse://ch:8123/db;password=hunter2":                   "options must follow a ?",
		"clickhouse://ch:8123/db&password=hunter2":                   "options must follow a ?",
		"clickhouse://ch:8123;user=me;password=p@hunter2/db":         "options must follow a ?",
		"clickhouse://ch:8123/db?cluster=c,password=hunter2":         "options must follow a ?",
		"clickhouse://me:a/b=hunter2@ch:8123/db":                     "in the password as %2F",
		"clickhouse://me:1,hunter2/db":                               "lists 2 servers",
	} {
		_, err := ClickHouseAddress(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
	if o, err := ClickHouseAddress("clickhouse://me:aGk=@ch:8123/db#env=prod"); err != nil || o.Password != "aGk=" {
		t.Errorf("a password with an equals sign: got %q, %v", o.Password, err)
	}
}

// Released versions start with such a URL and ignore the options, so it is not an error.
func TestSemicolonBetweenOptionsIsReported(t *testing.T) {
	c := load(t, "trail: {engine: 'clickhouse://ch:8123/db?secure=true;password=hunter2'}")
	got := c.Warnings()
	if len(got) != 1 || !strings.Contains(got[0], "separate options with &") || strings.Contains(got[0], "hunter2") {
		t.Errorf("got %q", got)
	}
}
