package meta

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Secrets tracks which cluster key encrypts the stored secrets of users and receivers, and moves them to the primary
// key during a rotation.
//
// The meta group's leader re-encrypts without waiting for other nodes. That is safe because a node that rejects the
// leader's primary key cannot connect to it, and so does not receive the result.
type Secrets struct {
	Users    *Users // nil if users are not tracked
	Registry *Registry

	mu               sync.Mutex
	versions         [2]uint64 // of the rules and the registry that were counted
	users, receivers SecretCounts
}

// SecretCounts counts the stored secrets that the primary key does not decrypt.
type SecretCounts struct {
	Secondary  int // encrypted with the secondary key
	Unreadable int // encrypted with neither key
}

func (c *SecretCounts) add(key access.SealedWith) {
	switch key {
	case access.SecondaryKey:
		c.Secondary++
	case access.UnknownKey:
		c.Unreadable++
	}
}

// Count returns the counts for the newest state that this node knows.
func (s *Secrets) Count() SecretCounts {
	users, receivers := s.count()
	return SecretCounts{users.Secondary + receivers.Secondary, users.Unreadable + receivers.Unreadable}
}

func (s *Secrets) count() (users, receivers SecretCounts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var rules access.Rules
	if s.Users != nil {
		s.Users.Reload()
		rules = s.Users.Rules()
	}
	state := s.Registry.Current()
	if versions := [2]uint64{rules.Version, state.Version}; versions != s.versions {
		s.versions, s.users, s.receivers = versions, SecretCounts{}, SecretCounts{}
		for _, u := range rules.Users {
			s.users.add(s.Users.Guard.Sealer().KeyOf(u.Name, u.Secret))
		}
		for _, o := range withSecrets(state) {
			for _, sealed := range sealedFields(&o) {
				s.receivers.add(s.Registry.Sealer.KeyOf(sealName(o.Name), sealed))
			}
		}
	}
	return s.users, s.receivers
}

// AwaitReadable delays a starting replica while it cannot decrypt its users' secrets and may still apply a newer
// version of them. After a rotation, the last checkpoint can predate the re-encryption, and clients would be rejected
// until the log is replayed.
func (u *Users) AwaitReadable(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, replayWait)
	defer cancel()
	unreadable := func(k access.User) bool { return u.Guard.Sealer().KeyOf(k.Name, k.Secret) == access.UnknownKey }
	for {
		svc := u.Meta().Svc
		st := svc.Shard().Status()
		caughtUp := st.Lead != 0 && svc.Shard().Committed() >= st.Commit
		rules, err := access.Parse(svc.Admin.Setting(rulesSetting))
		if caughtUp || err != nil || !slices.ContainsFunc(rules.Users, unreadable) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(RetryInterval):
		}
	}
}

// replayWait limits AwaitReadable, so that a node whose key is lost still starts without a leader.
const replayWait = 10 * time.Second

// withSecrets returns the receivers and the migration, which stores its secret under the same field name.
func withSecrets(s *registry.State) []registry.Object {
	return slices.Concat(s.List(registry.KindReceiver), s.List(registry.KindMigration))
}

// sealedFields returns the encrypted values of one of the objects of withSecrets.
func sealedFields(o *registry.Object) (all [][]byte) {
	var r struct {
		URL    []byte `json:"url"`
		Secret []byte `json:"secret"`
	}
	_ = json.Unmarshal(o.Spec, &r) // alerting reports invalid objects
	for _, sealed := range [][]byte{r.URL, r.Secret} {
		if len(sealed) > 0 {
			all = append(all, sealed)
		}
	}
	return all
}

// Reencrypt moves the secrets that need the secondary key to the primary key. It does nothing unless this node leads
// the meta group.
func (s *Secrets) Reencrypt(ctx context.Context) error {
	users, receivers := s.count()
	meta := s.Registry.Meta()
	if users.Secondary+receivers.Secondary == 0 || !meta.Svc.Leads() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, ChangeTimeout)
	defer cancel()
	if users.Secondary > 0 {
		if rejected := s.Users.MakeChange(ctx, &access.Change{Kind: access.Reencrypt, By: rotationActor}); rejected != nil {
			return fmt.Errorf("users: %w", rejected)
		}
	}
	if edits := s.receiverEdits(); len(edits) > 0 {
		if rejected := s.Registry.commit(ctx, &registry.Change{By: rotationActor, Edits: edits}); rejected != nil {
			return fmt.Errorf("receivers: %w", rejected)
		}
		meta.RecordEvent(journal.NewEvent(journal.SecretsReencrypted, "by", rotationActor))
	}
	return nil
}

const rotationActor = "contrail (key rotation)"

// receiverEdits returns the edits that re-encrypt the receivers. It replaces the values within the stored JSON, which
// keeps any fields that a newer version has added.
func (s *Secrets) receiverEdits() (edits []registry.Edit) {
	text := func(b []byte) []byte { return base64.StdEncoding.AppendEncode(nil, b) }
	for _, o := range withSecrets(s.Registry.Current()) {
		spec := o.Spec
		for _, sealed := range sealedFields(&o) {
			if resealed, changed := s.Registry.Sealer.Reseal(sealName(o.Name), sealed); changed {
				spec = bytes.ReplaceAll(spec, text(sealed), text(resealed))
			}
		}
		if !bytes.Equal(spec, o.Spec) {
			edits = append(edits, registry.Edit{Kind: o.Kind, Name: o.Name, Spec: spec, IfVersion: &o.Version,
				KeepAuthor: true})
		}
	}
	return edits
}
