package grpcapi

import (
	"context"
	"strings"

	"google.golang.org/grpc/metadata"
)

// Parts of the authorization header (Signature in rocketmq-clients, and
// DefaultAuthenticationContextBuilder in RocketMQ's proxy).
const (
	authorizationKey      = "authorization"
	maxAuthorizationBytes = 1024
	signatureScheme       = "MQv2-HMAC-SHA1"
	credentialField       = "Credential"
	signatureField        = "Signature"
)

// authorization is a parsed authorization header, which has the form "MQv2-HMAC-SHA1
// Credential=KEY/region/service, SignedHeaders=x-mq-date-time, Signature=HEX".
type authorization struct {
	accessKey, signature string
}

// parseAuthorization parses an authorization header. It returns false if the header is missing,
// malformed or incomplete.
func parseAuthorization(text string) (a authorization, ok bool) {
	kind, rest, _ := strings.Cut(text, " ")
	if kind != signatureScheme || len(text) > maxAuthorizationBytes {
		return a, false
	}
	for field := range strings.SplitSeq(rest, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		switch name {
		case credentialField:
			a.accessKey, _, _ = strings.Cut(value, "/")
		case signatureField:
			a.signature = value
		}
	}
	if a.accessKey == "" || a.signature == "" || hasControl(a.accessKey) {
		return authorization{}, false
	}
	return a, true
}

// accessKeyOf returns the access key that the call is signed with, or "" if it is unsigned.
func accessKeyOf(ctx context.Context) string {
	md, _ := metadata.FromIncomingContext(ctx)
	a, _ := parseAuthorization(first(md, authorizationKey))
	return a.accessKey
}
