package trail

import (
	"errors"
	"fmt"
	"net/url"
	"testing"
)

func TestErrorText(t *testing.T) {
	refused := &url.Error{Op: "Post", URL: "http://default@localhost:8123?a=b",
		Err: errors.New("node 1 cannot be reached")}
	err := fmt.Errorf("insert 3 rows into happenings: failed to query server hello: failed to query server hello info: sendQuery: %w", refused)
	if got := ErrorText(err); got != "insert 3 rows into happenings: node 1 cannot be reached" {
		t.Error(got)
	}
}
