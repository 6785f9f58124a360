package api

// States of an API token.
const (
	TokenActive  = "active"
	TokenExpired = "expired"
	TokenInvalid = "invalid" // its user was deleted or disabled, lost access, or got a new secret
)

// Tokens lists API tokens.
type Tokens struct {
	Tokens []Token `json:"tokens"` // the caller's tokens or, for a super user, all tokens; the newest first
	// Whether the caller can create a token for itself. A user of the identity provider cannot.
	MayCreate bool `json:"mayCreate"`
	Super     bool `json:"super"` // whether the caller can create and revoke the tokens of other users
}

// Token describes an API token, without its secret.
type Token struct {
	ID        string `json:"id"`        // identifies the token; it is also the token's second part
	Name      string `json:"name"`      // the token's purpose
	User      string `json:"user"`      // the user whose rights it has
	ReadOnly  bool   `json:"readOnly"`  // whether it is limited to GET requests
	State     string `json:"state"`     // active, expired, or invalid if its user can no longer sign in or has a new secret
	CreatedBy string `json:"createdBy"` // the user who created it
	CreatedAt int64  `json:"createdAt"` // Unix ms
	ExpiresAt int64  `json:"expiresAt"` // Unix ms
}

// CreateToken is a request for a new API token.
type CreateToken struct {
	Name      string `json:"name"`                // the token's purpose; at most 100 characters
	User      string `json:"user,omitempty"`      // the caller by default; only a super user can name another user
	ReadOnly  bool   `json:"readOnly,omitempty"`  // limits the token to GET requests
	ExpiresIn string `json:"expiresIn,omitempty"` // a duration from 1m to 366d; 30d by default
}

// CreatedToken is a new API token.
type CreatedToken struct {
	Token  Token  `json:"token"`  // its description
	Secret string `json:"secret"` // the value for "Authorization: Bearer"; it cannot be retrieved again
}
