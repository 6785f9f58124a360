package problem

import (
	"regexp"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
)

// tokenPattern matches an API token. Its first group is everything but the secret.
var tokenPattern = regexp.MustCompile(`(?i)(` + api.TokenPrefix + `[a-z2-7]{10}_)[a-z2-7]{26}`)

// HideTokens removes the secrets of any API tokens from text.
func HideTokens(text string) string { return tokenPattern.ReplaceAllString(text, "${1}"+audit.Hidden) }
