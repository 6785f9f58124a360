package server

import (
	"errors"
	"log/slog"
	"net/http"
	"net/netip"

	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/signin"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// This file lends the API's rules to the node's other parts.

// Identifier returns a function that authenticates a request to another port by its API token or its Basic credentials. With an
// error, it returns the HTTP status.
func Identifier(people People, registry Registry, log *slog.Logger) func(*http.Request) (user string, from netip.Addr, status int, err error) {
	auth := signin.NewAuthenticator(&sources.Options{People: people, Registry: registry, Log: log}, nil)
	return func(r *http.Request) (string, netip.Addr, int, error) {
		user, err := auth.Credentials(r)
		if p, ok := errors.AsType[*problem.Problem](err); ok {
			return "", netip.Addr{}, p.Status, errors.New(p.Title + ": " + p.Detail + "; " + p.Next)
		}
		return user.Name, sources.AddrOf(r), http.StatusUnauthorized, err
	}
}

// Masks returns a function that reports whether a topic has a masking rule. That holds for all topics while the rules cannot be read.
func Masks(registry Registry) func(topic string) bool {
	var shared call.Shared
	return func(topic string) bool {
		state := registry.Current()
		return state.Err() != nil || shared.Masks.Of(state)[topic] != nil
	}
}

// MasksStep returns a function that reports whether a masking rule can hide the keys of a topic, or the fields that a flow follows there.
func MasksStep(registry Registry) func(topic string, fields []string) bool {
	var shared call.Shared
	return func(topic string, fields []string) bool {
		state := registry.Current()
		rule := shared.Masks.Of(state)[topic]
		return state.Err() != nil || rule != nil && (rule.Keys || len(fields) > 0)
	}
}
