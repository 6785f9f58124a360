package node

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// openUsers returns the users of a node that stores its log on fs and encrypts secrets with key.
func openUsers(t *testing.T, fs *vfs.Mem, key string) *meta.Users {
	t.Helper()
	svc, err := service.Open(context.Background(), service.Options{
		Cluster: "c", Broker: "b", NodeID: "n", StoreHost: netip.MustParseAddrPort("10.0.0.1:10911"), FS: fs,
		Dir:          "log",
		SegmentBytes: 1 << 20, Durable: true, MaxMessage: 8 << 10, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = svc.Close() })
	l, err := journal.Open(journal.Options{FS: vfs.NewMem(), Dir: "notes"})
	if err != nil {
		t.Fatal(err)
	}
	g, err := access.NewGuard(access.Enforce, []byte(key))
	if err != nil {
		t.Fatal(err)
	}
	n := newNode(config.Config{Dir: t.TempDir(), Access: config.Access{Admin: "admin"}}, slog.New(slog.DiscardHandler))
	n.guard = g
	n.groups.Add(&groups.Replica{Name: "b", Svc: svc, Journal: l})
	n.users = n.newUsers(g)
	if err := n.users.Load(context.Background(), n.groups.Replicated()); err != nil {
		t.Fatal(err)
	}
	return n.users
}

// A change that could not be stored must not be reported as successful when it is retried.
func TestUnstoredUserChangeFailsOnRetry(t *testing.T) {
	fs := vfs.NewMem()
	u := openUsers(t, fs, "the key")
	if rejected := u.ChangeRules(&access.Change{Kind: access.CreateUser,
		User: "mallory", Secret: u.Seal("mallory", "mallory's")}); rejected != nil {
		t.Fatal(rejected)
	}
	svc := u.Meta().Svc
	fs.SetCapacity(1)
	for _, size := range []int{200_000, 1} {
		for svc.Admin.PutSetting(context.Background(), "x", []byte(strings.Repeat("x", size))) == nil {
		}
	}
	yes := true
	disable := &access.Change{Kind: access.UpdateUser, User: "mallory", Disabled: &yes}
	for range 2 {
		ctx, cancel := context.WithCancel(context.Background())
		if u.MakeChange(ctx, disable) == nil {
			t.Error("MakeChange succeeded although the disk is full")
		}
		cancel()
	}
	if _, ok := u.Guard.Account("mallory"); !ok {
		t.Error("the user was disabled although the change was not stored")
	}
}

// If the key that encrypts secrets is lost, the initial superuser's secret is reset from its file.
func TestLostKeyResetsAdminSecret(t *testing.T) {
	fs := vfs.NewMem()
	u := openUsers(t, fs, "the key")
	if err := u.Meta().Svc.Close(); err != nil {
		t.Fatal(err)
	}
	u = openUsers(t, fs, "another key")
	secret, err := os.ReadFile(u.Admin.SecretFile)
	if err != nil {
		t.Fatal(err)
	}
	if _, denied := u.Guard.Check("admin", strings.TrimSpace(string(secret))); denied != nil {
		t.Error(denied)
	}
}
