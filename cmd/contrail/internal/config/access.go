package config

import (
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// Access configures access control.
type Access struct {
	Mode       string `yaml:"mode"`       // off, observe (only report violations) or enforce
	Admin      string `yaml:"admin"`      // name of the super user that is created at the first start
	SecretFile string `yaml:"secretFile"` // holds Admin's secret; a single node generates one by default
}

var AccessModes = map[string]access.Mode{"off": access.Off, "observe": access.Observe, "enforce": access.Enforce}

func (c *Config) checkAccess() error {
	a := &c.Access
	mode, ok := AccessModes[a.Mode]
	switch {
	case !ok:
		return fmt.Errorf("access.mode: %q; off, observe and enforce are possible", a.Mode)
	case mode == access.Off:
		return nil
	case !c.Is(RoleBroker):
		return fmt.Errorf("access.mode: %q; it needs broker among the roles of the process, whose log keeps the users",
			a.Mode)
	case c.Replication.On() && a.SecretFile == "":
		return errors.New("access.secretFile: none; in a cluster it names a file with the first user's secret, the same on all nodes")
	case c.Replication.On() && c.Replication.Key == "" && c.Replication.KeyFile == "":
		return fmt.Errorf("access.mode: %q; it needs replication.key or keyFile, with which nodes prove who they are",
			a.Mode)
	}
	return nil
}
