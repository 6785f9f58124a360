package config

import (
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

// paths returns the settings that name local files and directories.
func (c *Config) paths() map[string]*string {
	return map[string]*string{"dir": &c.Dir, "log.store": &c.Log.Store, "grpc.cert": &c.GRPC.Cert,
		"grpc.key": &c.GRPC.Key, "access.secretFile": &c.Access.SecretFile,
		"replication.keyFile": &c.Replication.KeyFile, "grpc.ca": &c.GRPC.CA, "console.cert": &c.Console.Cert,
		"console.key": &c.Console.Key, "replication.tls.cert": &c.Replication.TLS.Cert,
		"replication.tls.key": &c.Replication.TLS.Key, "replication.tls.ca": &c.Replication.TLS.CA,
		"replication.secondaryKeyFile":  &c.Replication.SecondaryKeyFile,
		"console.oidc.clientSecretFile": &c.Console.OIDC.ClientSecretFile, "console.oidc.ca": &c.Console.OIDC.CA,
		"trail.passwordFile": &c.Trail.PasswordFile, "trail.ca": &c.Trail.CA, "definitionsFile": &c.DefinitionsFile}
}

// ExpandPaths replaces a leading ~ in paths with the home directory.
func (c *Config) ExpandPaths() {
	for _, path := range c.paths() {
		*path = expandHome(*path)
	}
}

// expandHome replaces a leading ~ with the home directory. Earlier releases treated it as a directory literally named
// ~, so if the unexpanded path exists, it is returned unchanged: it may hold the node's data.
func expandHome(path string) string {
	if path != "~" && !strings.HasPrefix(filepath.ToSlash(path), "~/") {
		return path
	}
	if _, err := os.Stat(path); err == nil {
		return path
	}
	home, err := os.UserHomeDir()
	if err != nil { // service managers may not set HOME
		u, err := user.Current()
		if err != nil {
			return path
		}
		home = u.HomeDir
	}
	return filepath.Join(home, path[1:])
}
