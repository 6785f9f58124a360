package main

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
)

const (
	caFileEnv     = "CONTRAIL_CA_FILE"
	serverNameEnv = "CONTRAIL_TLS_SERVER_NAME"
)

// tlsFlags are the global flags that control how commands encrypt connections and verify nodes.
type tlsFlags struct {
	enabled            bool
	caFile, serverName string
}

func (t *tlsFlags) define(f *pflag.FlagSet) {
	f.BoolVar(&t.enabled, "tls", false, "connect to brokers with TLS; their certificates are verified only with --ca-file")
	f.StringVar(&t.caFile, "ca-file", "",
		"PEM file of the CAs that verify brokers and the console; implies --tls (default $"+caFileEnv+")")
	f.StringVar(&t.serverName, "tls-server-name", "",
		"with --ca-file, the name to expect in certificates instead of the dialed host (default $"+serverNameEnv+")")
}

// config returns the TLS configuration that the flags select, or nil for plaintext.
func (t *tlsFlags) config() (*tls.Config, error) {
	file, name := cmp.Or(t.caFile, os.Getenv(caFileEnv)), cmp.Or(t.serverName, os.Getenv(serverNameEnv))
	switch {
	case file != "":
		roots, err := certs.ReadCAs(file)
		if err != nil {
			return nil, fmt.Errorf("--ca-file or $%s: %w", caFileEnv, err)
		}
		return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, ServerName: name}, nil
	case name != "":
		return nil, fmt.Errorf("--tls-server-name %q requires --ca-file or $%s", name, caFileEnv)
	case t.enabled:
		return admin.InsecureTLSConfig(), nil
	}
	return nil, nil
}
