package rules

import "testing"

func TestServerErrors(t *testing.T) {
	for code, want := range map[string]bool{"success": false, "topic_not_exist": false, "message_illegal": false,
		"system_busy": true, "internal_error": true, "master_persistence_timeout": true, "": false} {
		if IsServerError(code) != want {
			t.Errorf("%q counts as a server error: %v", code, !want)
		}
	}
}
