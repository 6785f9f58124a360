package config

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/ui/server"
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

// An OIDCGroup grants the members of one of the provider's groups the permissions and teams of a cluster user.
type OIDCGroup struct {
	Group string   `yaml:"group"`
	User  string   `yaml:"user"`
	Teams []string `yaml:"teams"` // in addition to the user's
}

// EveryGroup is the value of OIDCGroup.Group that matches every user of the provider.
const EveryGroup = "*"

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
	o := &c.Console.OIDC
	switch {
	case o.Issuer == "" && o.ClientID == "" && len(o.Groups) == 0:
		return nil
	case !isPrivateChannel(o.Issuer):
		return fmt.Errorf("invalid console.oidc.issuer %q: must be an https URL, or an http URL on this machine", o.Issuer)
	case AccessModes[c.Access.Mode] != access.Enforce:
		return fmt.Errorf("console.oidc needs access.mode enforce, not %s: the console otherwise requires no sign-in",
			c.Access.Mode)
	case o.ClientID == "" || o.UserClaim == "" || o.GroupsClaim == "":
		return errors.New("console.oidc needs a clientID, a userClaim and a groupsClaim")
	case len(o.Groups) == 0:
		return errors.New("console.oidc.groups is empty, so no user of the provider could sign in")
	}
	if u, err := url.Parse(o.RedirectURL); o.RedirectURL != "" && (err != nil || u.Host == "" ||
		u.Scheme != "http" && u.Scheme != "https" || u.Path != server.OIDCCallbackPath) {
		return fmt.Errorf("invalid console.oidc.redirectURL %q: must be the console's address with the path %s",
			o.RedirectURL, server.OIDCCallbackPath)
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
