package notify

import (
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

var errOtherKey = errors.New("cannot be decrypted with this cluster's key; enter the receiver's URL and secret again")

// OpenStored is like New for a receiver that a user created. unseal decrypts its URL and secret, and o holds the
// options that all receivers share.
func OpenStored(r *policy.StoredReceiver, unseal func(name string, sealed []byte) (string, error), o Options) (engine.Receiver, error) {
	var err error
	o.Name, o.From, o.To = r.Name, r.From, r.To
	if o.Locale, err = catalog.ParseLanguage(r.Language); err != nil {
		return nil, fmt.Errorf("language: %w", err)
	}
	if o.URL, err = unseal(r.Name, r.URL); err != nil {
		return nil, fmt.Errorf("url: %w", errOtherKey)
	}
	if len(r.Secret) > 0 {
		secret, err := unseal(r.Name, r.Secret)
		if err != nil {
			return nil, fmt.Errorf("secret: %w", errOtherKey)
		}
		o.Secret = []byte(secret)
	}
	return New(r.Type, o)
}
