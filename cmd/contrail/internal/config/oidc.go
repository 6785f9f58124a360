package config

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/ui/api"
)

// OIDC configures sign-in to the console at an OpenID Connect provider.
type OIDC struct {
	Issuer           string      `yaml:"issuer"` // empty: off
	Name             string      `yaml:"name"`   // on the sign-in button
	ClientID         string      `yaml:"clientID"`
	ClientSecretFile string      `yaml:"clientSecretFile"` // empty for a public client
	CA               string      `yaml:"ca"`               // PEM file that replaces the system's CAs
	RedirectURL      string      `yaml:"redirectURL"`      // by default, at the host that the browser uses
	Scopes           []string    `yaml:"scopes"`
	UserClaim        string      `yaml:"userClaim"`
	GroupsClaim      string      `yaml:"groupsClaim"`
	Groups           []OIDCGroup `yaml:"groups"`
}

// Mapping returns a hash of the settings that determine a person's rights.
func (o *OIDC) Mapping() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", []any{o.Issuer, o.UserClaim, o.GroupsClaim, o.Groups}))
	return hex.EncodeToString(sum[:8])
}

// An OIDCGroup grants the members of one of the provider's groups the permissions and teams of a cluster user.
type OIDCGroup struct {
	Group string   `yaml:"group"`
	Claim string   `yaml:"claim"` // replaces OIDC.GroupsClaim for this group
	User  string   `yaml:"user"`
	Teams []string `yaml:"teams"` // in addition to the user's
}

// EveryGroup is the value of OIDCGroup.Group that matches every user of the provider.
const EveryGroup = "*"

// publicIssuers are the providers at which anyone can create an account.
var publicIssuers = []string{"https://accounts.google.com", "https://appleid.apple.com", "https://gitlab.com",
	"https://login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0"} // personal Microsoft accounts

// CheckEveryGroup returns an error if EveryGroup is mapped but must be ignored, because it would admit anyone.
func (o *OIDC) CheckEveryGroup() error {
	if slices.Contains(publicIssuers, strings.TrimSuffix(o.Issuer, "/")) &&
		slices.ContainsFunc(o.Groups, func(g OIDCGroup) bool { return g.Group == EveryGroup }) {
		return fmt.Errorf("console.oidc.groups: %q is ignored, because anyone can get an account at this provider; "+
			"for a Google Workspace domain, write {claim: hd, group: example.com}", EveryGroup)
	}
	return nil
}

// ClaimOf returns the claim in which g's group is looked for.
func (o *OIDC) ClaimOf(g OIDCGroup) string { return cmp.Or(g.Claim, o.GroupsClaim) }

// MappedClaims returns the claims in which groups are looked for.
func (o *OIDC) MappedClaims() (names []string) {
	for _, g := range o.Groups {
		if g.Group != EveryGroup && !slices.Contains(names, o.ClaimOf(g)) {
			names = append(names, o.ClaimOf(g))
		}
	}
	return names
}

// GroupsIn returns the groups that are looked for in a claim.
func (o *OIDC) GroupsIn(claim string) (groups []string) {
	for _, g := range o.Groups {
		if g.Group != EveryGroup && o.ClaimOf(g) == claim && !slices.Contains(groups, g.Group) {
			groups = append(groups, g.Group)
		}
	}
	return groups
}

func defaultOIDC() OIDC {
	return OIDC{Scopes: []string{"openid", "email", "profile"}, UserClaim: "email", GroupsClaim: "groups"}
}

// ClientSecret reads the client's secret. It returns "" for a public client.
func (o *OIDC) ClientSecret() (string, error) {
	if o.ClientSecretFile == "" {
		return "", nil
	}
	secret, err := ReadSecret(o.ClientSecretFile)
	if err != nil {
		return "", fmt.Errorf("console.oidc.clientSecretFile: %w", err)
	}
	return secret, nil
}

func (c *Config) checkOIDC() error {
	if err := c.Console.checkBasePath(); err != nil { // the redirect URL depends on it
		return err
	}
	o := &c.Console.OIDC
	switch {
	case o.Issuer == "" && o.ClientID == "" && len(o.Groups) == 0:
		return nil
	case !isPrivateChannel(o.Issuer):
		return fmt.Errorf("invalid console.oidc.issuer %q: must be an https URL, or an http URL on this machine", o.Issuer)
	case AccessModes[c.Access.Mode] != access.Enforce:
		return fmt.Errorf("console.oidc needs access.mode enforce, not %s: the console otherwise requires no sign-in",
			cmp.Or(c.Access.Mode, "off"))
	case o.ClientID == "" || o.UserClaim == "" || o.GroupsClaim == "":
		return errors.New("console.oidc needs a clientID, a userClaim and a groupsClaim")
	case len(o.Groups) == 0:
		return errors.New("console.oidc.groups is empty, so no user of the provider could sign in")
	}
	callback := c.Console.BasePath + api.OIDCCallbackPath
	if u, err := url.Parse(o.RedirectURL); o.RedirectURL != "" && (err != nil || u.Host == "" ||
		u.Scheme != "http" && u.Scheme != "https" || u.Path != callback) {
		return fmt.Errorf("invalid console.oidc.redirectURL %q: must be the console's address with the path %s "+
			"(for a path prefix, set console.basePath)", o.RedirectURL, callback)
	}
	for i := range o.Groups {
		if err := o.Groups[i].check(); err != nil {
			return fmt.Errorf("console.oidc.groups[%d]: %w", i, err)
		}
	}
	return nil
}

// check validates g, and normalizes its teams.
func (g *OIDCGroup) check() (err error) {
	switch {
	case g.Group == "":
		return fmt.Errorf("group is required: use %q for every user of the provider", EveryGroup)
	case g.Group == EveryGroup && g.Claim != "":
		return fmt.Errorf("group %q matches every user, so it cannot have a claim", EveryGroup)
	case g.User == "" || g.User == access.Node:
		return fmt.Errorf("group %q needs a user: the cluster user whose permissions its members get", g.Group)
	}
	g.Teams, err = access.NormalizeTeams(g.Teams)
	return err
}

// isPrivateChannel reports whether address is an https URL, or an http URL with a loopback host.
func isPrivateChannel(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost")
}
