package wire

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // RocketMQ's clients sign with it
	"encoding/base64"
	"hash"
	"slices"
)

// Names of the authentication fields (org.apache.rocketmq.acl.common.SessionCredentials).
const (
	AccessKeyField = "AccessKey"
	SignatureField = "Signature"
	TokenField     = "SecurityToken"
)

// An Identity signs requests. Sign returns the authentication fields to add to a request.
type Identity interface {
	Sign(code int32, fields []Field, body []byte) []Field
}

// Credentials are a user's name and secret.
type Credentials struct{ AccessKey, SecretKey string }

// Sign implements Identity as org.apache.rocketmq.acl.common.AclClientRPCHook does.
func (c Credentials) Sign(_ int32, fields []Field, body []byte) []Field {
	who := Field{Name: []byte(AccessKeyField), Value: []byte(c.AccessKey)}
	signature := NewSigner([]byte(c.SecretKey)).Sign(append(slices.Clip(fields), who), body)
	return []Field{who, {Name: []byte(SignatureField), Value: signature}}
}

// A Signer computes client signatures with one secret. A signature is the Base64-encoded HMAC-SHA1
// of the concatenated field values, sorted by field name and excluding the signature itself,
// followed by the body. It covers neither the request code nor a timestamp. A Signer is not safe
// for concurrent use.
type Signer struct {
	mac   hash.Hash
	order []Field
	sum   [sha1.Size]byte
	text  []byte
}

// NewSigner returns a Signer for the given secret.
func NewSigner(secret []byte) *Signer {
	return &Signer{mac: hmac.New(sha1.New, secret), text: make([]byte, base64.StdEncoding.EncodedLen(sha1.Size))}
}

// Clients up to V4_9_3 add the uniqueQuery field after signing, so their signatures do not cover it.
const (
	uniqueQuery = "_UNIQUE_KEY_QUERY"
	version493  = 399
)

// Sign returns the signature of a request. The result is valid until the next call.
func (s *Signer) Sign(fields []Field, body []byte) []byte { return s.sign(fields, body, "") }

// SignFrame returns the signature that f should carry. It returns nil if a field appears twice with different values,
// because readers could then disagree about the request. A repeated field with the same value is signed once: Java
// clients with binary headers write each field from both the header object and the map that they sign.
func (s *Signer) SignFrame(f *Frame) []byte {
	if f.Version <= version493 {
		return s.sign(f.Fields, f.Body, uniqueQuery)
	}
	return s.sign(f.Fields, f.Body, "")
}

func (s *Signer) sign(fields []Field, body []byte, without string) []byte {
	s.order = append(s.order[:0], fields...)
	slices.SortStableFunc(s.order, func(a, b Field) int { return bytes.Compare(a.Name, b.Name) })
	s.mac.Reset()
	for i, f := range s.order {
		if i > 0 && bytes.Equal(f.Name, s.order[i-1].Name) {
			if !bytes.Equal(f.Value, s.order[i-1].Value) {
				return nil
			}
			continue
		}
		if name := string(f.Name); name != SignatureField && name != without {
			s.mac.Write(f.Value)
		}
	}
	s.mac.Write(body)
	base64.StdEncoding.Encode(s.text, s.mac.Sum(s.sum[:0]))
	return s.text
}
