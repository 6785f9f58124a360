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
