package node

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

const (
	// A single node keeps its keys in these files of its data directory.
	primaryKeyFile   = "receipts.key"
	secondaryKeyFile = "receipts.old.key"
	keyFileBytes     = 32

	reencryptInterval = 500 * time.Millisecond
)

// keyState describes a node's keys and the secrets that they encrypt.
type keyState struct {
	primary, secondary string // fingerprints
	secrets            meta.Secrets
}

// rootKeys returns the configured keys of a cluster's node, or the keys in a single node's data directory. A single
// node generates its primary key if it has none.
func (n *node) rootKeys() (k config.Keys, err error) {
	if r := &n.conf.Replication; r.On() {
		return r.Keys()
	}
	path := filepath.Join(n.conf.Dir, secondaryKeyFile)
	switch k.Secondary, err = os.ReadFile(path); {
	case errors.Is(err, os.ErrNotExist):
	case err != nil:
		return k, fmt.Errorf("dir: %w", err)
	case len(k.Secondary) != keyFileBytes:
		return k, fmt.Errorf("%s has %d bytes: a key has %d; put the previous key back, or remove the file", path, len(k.Secondary), keyFileBytes)
	}
	k.Primary, err = loadPrimaryKey(filepath.Join(n.conf.Dir, primaryKeyFile), k.Secondary, n.log)
	return k, err
}

// signingKeys returns the keys that sign receipt handles and requests between nodes, and that encrypt stored secrets.
// They are the same across restarts.
func (n *node) signingKeys() (config.Keys, error) {
	k, err := n.rootKeys()
	if err != nil || !n.conf.Replication.On() {
		return k, err
	}
	derive := func(key []byte) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte("contrail receipts " + n.conf.Cluster))
		return h.Sum(nil)
	}
	k.Primary = derive(k.Primary)
	if k.Secondary != nil {
		k.Secondary = derive(k.Secondary)
	}
	return k, nil
}

// followKeys prepares keyStatus. If the node has a secondary key, it also re-encrypts the stored secrets in the
// background until the node stops.
func (n *node) followKeys(ctx context.Context) error {
	root, err := n.rootKeys()
	if err != nil {
		return err
	}
	n.keys.primary, n.keys.secondary = config.Fingerprint(root.Primary), config.Fingerprint(root.Secondary)
	secrets := &n.keys.secrets
	secrets.Users, secrets.Registry = n.users, &n.objects
	if root.Secondary == nil {
		return nil
	}
	if n.users == nil { // users that were stored earlier must still be readable when access control is turned on again
		k, err := n.signingKeys()
		if err != nil {
			return err
		}
		guard, err := access.NewGuard(access.Off, k.Primary, k.Secondary)
		if err != nil {
			return err
		}
		secrets.Users = n.newUsers(guard)
		secrets.Users.Open.Store(true)
	}
	last := ""
	stop := rpc.Repeat(reencryptInterval, func(time.Time) {
		if err := secrets.Reencrypt(ctx); err != nil && err.Error() != last {
			last = err.Error()
			n.log.Warn("cannot re-encrypt the stored secrets yet; will retry", "err", err)
		}
	})
	n.stops.AddFunc(stop)
	return nil
}

func (n *node) keyStatus() inspect.NodeKeys {
	counts := n.keys.secrets.Count()
	return inspect.NodeKeys{Primary: n.keys.primary, Secondary: n.keys.secondary, SecondarySecrets: counts.Secondary,
		UnreadableSecrets: counts.Unreadable, StaleAdminSecret: n.users.AdminSecretIsStale()}
}
