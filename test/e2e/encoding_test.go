package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/test/harness"
)

// A search finds a name in a GBK body if the node declares that encoding, and otherwise says how to declare it.
func TestBodyEncodingIsDeclared(t *testing.T) {
	t.Parallel()
	const body = "{\"buyer\":\"\xd5\xc5\xc8\xfd\"}" // from iconv
	for setting, want := range map[string]string{"": "log.bodyEncoding", "log.bodyEncoding: gbk\n": `{"buyer":"张三"}`} {
		p := harness.Start(t, harness.Options{Trail: "off", Extra: setting})
		p.Contrail(t, "topic", "create", "orders")
		p.Contrail(t, "produce", "orders", body)
		grep := exec.Command(harness.Binary(t), "message", "grep", "orders", "张三", "--server", "http://"+p.Console)
		if out, _ := grep.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("with %q, want %s in\n%s", setting, want, out)
		}
	}
}
