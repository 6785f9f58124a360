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
		"clickhouse://ch:8123;user=me;pwd=p@hunter2/db":              "options must follow a ?",
		"clickhouse://ch;Password=p@hunter2/db":                      "options must follow a ?",
		"clickhouse://me:1#hunter2@ch:8123/db":                       "in the password as %2F",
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

func TestReleasedURLsKeepWorking(t *testing.T) {
	for text, password := range map[string]string{
		"clickhouse://me:a;password=b@ch:8123/db":         "a;password=b",
		"clickhouse://me:a;password=b@ch/db":              "a;password=b",
		"clickhouse://me:1;password=b@ch:8123/db":         "1;password=b",
		"clickhouse://me:pw@ch:8123/db#ops@example.com":   "pw",
		"clickhouse://me:pw@ch:8123/db#a?secure=b;c":      "pw",
		"clickhouse://me:pw@ch:8123/db?cluster=c&x=1;y=2": "pw",
	} {
		o, err := ClickHouseAddress(text)
		if err != nil || o.User != "me" || o.Password != password || o.Database != "db" {
			t.Errorf("%s: got user %q, password %q, database %q, error %v", text, o.User, o.Password, o.Database, err)
		}
		// A warning would make "contrail config check" fail.
		if c := load(t, "trail: {engine: '"+text+"'}"); len(c.Warnings()) > 0 {
			t.Errorf("%s: got warnings %q", text, c.Warnings())
		}
	}
}

// Released versions start with these URLs, so a node only warns about them.
func TestWrongSeparatorBetweenOptionsIsReported(t *testing.T) {
	for _, query := range []string{
		"secure=true;password=hunter2", "secure=true,password=hunter2", "secure=true;x=1", "x=1;secure=true",
		"user=me,password=hunter2", "user=me?password=hunter2", "username=me password=hunter2",
		"user=me%26password%3Dhunter2", "user=me,pwd=hunter2", "password=hunter2;x",
	} {
		c := load(t, "trail: {engine: 'clickhouse://ch:8123/db?"+query+"'}")
		got := c.Warnings()
		if len(got) != 1 || !strings.Contains(got[0], "separate options with &") || strings.Contains(got[0], "hunter2") {
			t.Errorf("%s: got warnings %q", query, got)
		}
		if o, err := ClickHouseAddress(c.Trail.Engine); err != nil || strings.Contains(o.User, "hunter2") {
			t.Errorf("%s: got user %q, error %v", query, o.User, err)
		}
	}
	if c := load(t, "trail: {engine: 'clickhouse://ch:8123/db?user=me&password=a,user=b%3B'}"); len(c.Warnings()) > 0 {
		t.Errorf("a password that looks like options: got warnings %q", c.Warnings())
	}
}

func TestClickHouseAddress(t *testing.T) {
	c := Default()
	c.Trail.Engine = "clickhouse://me:secret@ch:8443/trail?cluster=main&secure=true"
	o, err := ClickHouseAddress(c.Trail.Engine)
	if err != nil || o.Addr != "ch:8443" || o.User != "me" || o.Password != "secret" || o.Database != "trail" ||
		o.Cluster != "main" || !o.Secure {
		t.Fatalf("%+v %v", o, err)
	}
	o, err = ClickHouseAddress("clickhouse://me:a,b@ch1:8123,[::1]:8123/trail?cluster=main")
	if err != nil || o.Addr != "ch1:8123,[::1]:8123" || o.Password != "a,b" || o.Database != "trail" ||
		o.Cluster != "main" {
		t.Fatalf("replicas: %+v %v", o, err)
	}
	o, err = ClickHouseAddress("clickhouse://me:a;b@a1:8123,a2:8123; b1:8123/trail?cluster=main")
	if err != nil || o.Addr != "a1:8123,a2:8123;b1:8123" || o.Password != "a;b" {
		t.Errorf("two shards: %+v, %v", o, err)
	}
	for _, wrong := range []string{
		"mysql://me:secret@ch", "clickhouse://me:secret@", "clickhouse://me:secret@ch1:8123,/trail?cluster=main",
		"clickhouse://me:secret@ch1:8123;ch2:8123/trail", "clickhouse://me:secret@ch1:8123;/trail?cluster=main",
		"clickhouse://me:secret@ch1:x,ch2:1?cluster=main",
		"clickhouse://me:secret@ch1:8123,ch2:8123/trail", // without a cluster, rows would be scattered across the servers
	} {
		if _, err := ClickHouseAddress(wrong); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error without the password", wrong, err)
		}
	}
}
