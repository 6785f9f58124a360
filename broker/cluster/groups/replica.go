package groups

import (
	"cmp"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/stops"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/registrar"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/reserve"
)

// A Replica is this node's replica of one broker group.
type Replica struct {
	Name       string
	Dir        string
	Listen     string
	Advertised string         // address that clients dial
	Store      netip.AddrPort // the same address with an IP, used in message IDs
	Observer   Observer       // may be nil

	// These are set when the log is opened.
	Svc          *service.Service
	Journal      *journal.Log
	JournalStart uint64           // sequence number of the next journal record at that time
	Opened       time.Time        // when the replica's counters started
	Reserve      *reserve.Reserve // of the data directory; all replicas have the same

	// These are nil until the port is open. Requests may arrive earlier.
	Remoting  atomic.Pointer[remoting.Server]
	GRPC      atomic.Pointer[grpcapi.Member]
	Registrar atomic.Pointer[registrar.Registrar]

	Registering sync.Mutex // orders the changes of the registration
	Stops       stops.List // owned by the goroutine that opens or closes the replica
	LogStops    int        // how many of them precede that of the port
	Pool        admin.Pool // connections to the group's ports on other nodes
	Terms       Terms
	LedTerm     uint64 // last recorded term in which this replica led; owned by the shard's loop

	catalogCopy atomic.Pointer[catalogCopy] // nil if this node holds a replica; see remote.go
	reads       remoteReads
	counts      remoteCounts
}

// An Observer learns of the events that replicas record.
type Observer interface {
	// Word returns an event's English text.
	Word(*journal.Event) string
	Observe(*journal.Event)
}

// LogDir returns the directory of the replica's log.
func (b *Replica) LogDir() string { return filepath.Join(b.Dir, "log") }

// Catalog returns the group's topics and consumer groups, whether or not this node holds a replica.
func (b *Replica) Catalog() *catalog.State { return cmp.Or(b.CopiedCatalog(), b.Svc.Shard().Catalog()) }

// PortStats returns the port's counters, which are zero until it is open.
func (b *Replica) PortStats() *rpc.Stats {
	if srv := b.Remoting.Load(); srv != nil {
		return srv.Stats()
	}
	return new(rpc.Stats)
}

// RecordDelivery adds a delivery to the journal. The protocol server flushes the journal before it writes the
// response.
func (b *Replica) RecordDelivery(d service.Delivery) {
	n := journal.Delivery{
		Topic: d.Topic, Group: d.Group, Client: d.Identity.ClientID, Language: d.Identity.Language,
		Version:      d.Identity.Version,
		Subscription: d.Subscription, QueueID: d.QueueID, From: d.From, To: d.To, RequestedMicros: d.RequestedMicros,
		SentMicros: d.SentMicros, WaitedMicros: d.WaitedMicros, Messages: uint32(d.Messages),
		Filtered: uint32(d.Filtered),
		Bytes:    uint64(d.Bytes), Attempt: 1, Skipped: d.Skipped,
	}
	n.SentMicros = b.Svc.Shard().LogTime(d.SentMicros)
	n.RequestedMicros += n.SentMicros - d.SentMicros
	if d.Client != nil {
		n.Addr, n.Protocol = d.Client.AddrText(), d.Client.Protocol
	}
	b.Journal.AddDelivery(&n)
}

// RecordEntryTimes implements service.Options.Times.
func (b *Replica) RecordEntryTimes(index uint64, appended, synced, committed, acked int64, slowest uint64) {
	b.Journal.AddEntryTimes(journal.EntryTimes{
		Index: index, AppendedMicros: appended, SyncedMicros: synced, CommittedMicros: committed, AckedMicros: acked,
		Slowest: slowest,
	})
}

// Record writes an event to the journal, with the current time and its English text.
func (b *Replica) Record(e journal.Event) { b.RecordAt(e, time.Now().UnixMicro()) }

// RecordAt is like Record, for an event at another time.
func (b *Replica) RecordAt(e journal.Event, micros int64) {
	e.AtMicros = micros
	if b.Observer != nil {
		e.Text = b.Observer.Word(&e)
		defer b.Observer.Observe(&e)
	}
	b.Journal.AddEvent(&e)
}

// Register updates this replica's broker ID at the name servers; the leader has ID 0. Concurrent
// calls are safe because each reads the current status under the lock.
func (b *Replica) Register() {
	reg := b.Registrar.Load()
	if reg == nil {
		return
	}
	b.Registering.Lock()
	defer b.Registering.Unlock()
	st := b.Svc.Shard().Status()
	id := int64(st.ID)
	if st.Leads {
		id = 0
	}
	reg.SetID(id, st.Term)
}
