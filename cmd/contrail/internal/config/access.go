package config

import (
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// Access configures access control.
type Access struct {
	Mode       string `yaml:"mode"`       // off, observe (only report violations) or enforce; see Confine for ""
	Admin      string `yaml:"admin"`      // name of the super user that is created at the first start
	SecretFile string `yaml:"secretFile"` // holds Admin's secret; a single node generates one by default
}

var AccessModes = map[string]access.Mode{"": access.Off, "off": access.Off, "observe": access.Observe, "enforce": access.Enforce}

// On reports whether requests are checked.
func (a *Access) On() bool { return AccessModes[a.Mode] != access.Off }

func (c *Config) checkAccess() error {
	a := &c.Access
	mode, ok := AccessModes[a.Mode]
	switch {
	case !ok:
		return fmt.Errorf("invalid access.mode %q: must be off, observe or enforce", a.Mode)
	case mode == access.Off:
		return nil
	case !c.Is(RoleBroker):
		return fmt.Errorf("access.mode %q requires the broker role, because users are stored in the broker's log",
			a.Mode)
	case c.Replication.On() && a.SecretFile == "":
		return errors.New("access.secretFile is required in a cluster: it holds the first user's secret, which must be the same on all nodes")
	case c.Replication.On() && c.Replication.Key == "" && c.Replication.KeyFile == "":
		return fmt.Errorf("access.mode %q requires replication.key or keyFile, which nodes use to authenticate each other",
			a.Mode)
	}
	return nil
}
