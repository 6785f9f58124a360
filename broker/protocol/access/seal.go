package access

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
)

// A Sealer encrypts users' secrets, so that they are not exposed in the log, in backups, or in traffic
// between nodes. Hashing would not work, because verifying a signature requires the secret itself.
type Sealer struct{ aead cipher.AEAD }

// NewSealer returns a Sealer whose key is derived from the cluster's key.
func NewSealer(key []byte) (*Sealer, error) {
	b, err := aes.NewCipher(derive(key, "contrail users' secrets"))
	if err != nil {
		return nil, fmt.Errorf("access: %w", err)
	}
	aead, err := cipher.NewGCM(b)
	if err != nil {
		return nil, fmt.Errorf("access: %w", err)
	}
	return &Sealer{aead}, nil
}

func derive(key []byte, purpose string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(purpose))
	return h.Sum(nil)
}

// Seal encrypts a user's secret.
func (s *Sealer) Seal(user, secret string) []byte {
	nonce := make([]byte, s.aead.NonceSize())
	_, _ = rand.Read(nonce) // it never fails
	return s.aead.Seal(nonce, nonce, []byte(secret), []byte(user))
}

var errSealed = errors.New("the secret was encrypted with a different cluster key; set it again")

// Open decrypts a secret that Seal encrypted for the same user.
func (s *Sealer) Open(user string, sealed []byte) ([]byte, error) {
	n := s.aead.NonceSize()
	if len(sealed) < n {
		return nil, errSealed
	}
	secret, err := s.aead.Open(nil, sealed[:n], sealed[n:], []byte(user))
	if err != nil {
		return nil, errSealed
	}
	return secret, nil
}
