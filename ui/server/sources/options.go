package sources

import (
	"context"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/replay"
	"github.com/contrailmq/contrail/diagnostics/reported"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// Broker provides read access to the broker in this process.
type Broker interface {
	InspectNode() inspect.Node
	InspectTopics() []inspect.Topic
	InspectTopic(name string) (inspect.Topic, bool)
	// InspectLite returns the queues of a lite topic, one for each broker group that has it.
	InspectLite(parent, name string) []inspect.Queue
	// InspectLiteQueue returns a consumer group's position in one lite topic, which InspectGroup omits.
	InspectLiteQueue(broker, group, parent string, queueID int32) (inspect.GroupQueue, bool)
	InspectGroups() []inspect.Group
	InspectGroup(name string) (inspect.Group, bool)
	InspectClients() []inspect.Client
	// InspectClient returns a client with its settings. If addr is "" and several connections share
	// the ID, it returns the most recently active one.
	InspectClient(id, addr string) (inspect.ClientDetail, bool)
	// MessagesAt returns the raw message at a log position from each broker group that has one there.
	MessagesAt(ctx context.Context, position int64) [][]byte
	// Find returns the raw messages with a key. If unique is set, it matches only UNIQ_KEY.
	Find(ctx context.Context, topic, key string, unique bool) ([][]byte, error)
	// Read returns up to most messages of a queue, starting at an offset.
	Read(broker, topic string, queue int32, from int64, most int) ([]message.View, error)
}

// Options configures a Server. Only Broker is required.
type Options struct {
	Broker    Broker
	Flow      func() inspect.Flow // cluster-wide traffic counters; defaults to Broker's
	Backlog   func() int64        // unacknowledged messages of all groups but the system's; defaults to Broker's
	Cluster   Cluster             // set together with Operator and Controls
	Operator  Operator            // if nil, the console is read-only
	Reported  *reported.Notes     // adds the reports of applications to findings; may be nil
	ReadTrail trail.Source        // nil if the trail is disabled
	Alerts    Alerts              // nil if alerting is disabled
	Post      func(trail.Event)   // records a posted event; if nil, posting fails
	Reports   Reports             // if nil, check reports are not saved
	People    People              // if nil, no sign-in is required; it needs Registry
	Provider  Provider            // if nil, only People can sign in
	Mapping   string              // identifies the settings that map the Provider's people to users; a change ends their sessions
	Access    Access              // nil if access control is off
	Registry  Registry            // if nil, alert rules and descriptions cannot be stored
	Audit     Audit               // if nil, nothing is recorded in the audit log
	Controls  Controls            // pauses, rate limits and quotas
	Ranges    Ranges              // if nil, bodies cannot be searched
	Static    fs.FS               // the built web application; if nil, only the API is served
	Manual    fs.FS               // the Markdown pages that are served below /docs; may be nil
	Metrics   http.Handler        // if nil, /metrics is not served
	// ApplicationSource is optional. Handlers read it through Call.Applications.
	ApplicationSource ApplicationSource
	// Unreached returns the hosts that keep fetching routes but do not connect to a broker. It is optional.
	Unreached func() *api.UnreachedHosts
	// MissingTopic describes the failed route lookups of a topic, or returns nil if no node has recorded any. complete reports
	// whether every node would have. It is optional.
	MissingTopic func(name string) (f *findings.Finding, complete bool)
	// Findings returns the latest result of live diagnosis, or nil if there is none yet. It is optional.
	Findings func() *findings.Report
	// Flows returns the latest result of the flow watcher, or nil. It is optional. Its links cover all topics, whoever the user is.
	Flows func() *flows.Watcher
	// TestReceiver sends a test notification to a receiver on behalf of a user. It is nil if alerting is disabled.
	TestReceiver func(ctx context.Context, name, by string) error
	// ReplayRule tries a rule that does not use the trail on the last day. It is nil if alerting is disabled.
	ReplayRule func(*policy.Compiled) (*engine.Replay, error)
	// DeliverReplay passes a batch of a replay to a broker group. If it is nil, there are no replays.
	DeliverReplay replay.DeliverFunc
	// Migration runs a migration from Apache RocketMQ. It is optional.
	Migration Migration
	// Omitted returns the broker groups of which recent reads reached no replica. Call it after reading. It is optional.
	Omitted func() []string
	// TrailKeepFor is the retention of the trail.
	TrailKeepFor time.Duration
	// HeavyQueryLimit, if not 0, lowers MaxHeavyQueries on a node with little memory.
	HeavyQueryLimit int
	// External reports whether the node's external listener is open.
	External bool
	// ExternalFull reports whether that listener turns away new clients. It may be nil.
	ExternalFull func() bool
	// Unready returns why the node should get no new clients while it starts or stops, or "". It may be nil.
	Unready func() string
	// Heap is the live heap of the node. A heavy query that fills it is stopped. It is optional.
	Heap *memory.Account
	// StoredBetween returns the offsets that each queue of a topic got in a period, according to this node's logs. If it
	// is nil, there is no reconciliation.
	StoredBetween func(topic string, fromMillis, toMillis int64) ([]inspect.QueueSpan, error)
	// LocalMetrics serves /metrics to this machine without sign-in.
	LocalMetrics bool
	// BasePath is the path below which browsers reach the console, without a trailing slash. It is empty at the root.
	BasePath string
	// HTTPSOnly redirects or rejects plaintext requests, except health checks.
	HTTPSOnly bool
	// Hosts lists the accepted host names in addition to IP addresses, localhost and the machine's
	// name. "*" accepts any name.
	Hosts []string
	// TraceURL is the optional URL of a trace in an external tracing tool, with TracePlaceholder in
	// place of its ID.
	TraceURL string
	// NoChanges makes the console read-only if it is not empty. Users see it as the reason.
	NoChanges string
	Log       *slog.Logger
	Version   string

	// Served, if set, is called after each API response. route is the route's template, not the
	// requested path.
	Served func(began time.Time, method, route string, status int)

	// ExpectDeadLetter, if set, learns that a test wants a group to dead-letter a topic's messages with a tag and a name,
	// which is one of their keys or their ID.
	ExpectDeadLetter func(group, topic, tag, name string)
}

// TracePlaceholder stands for the trace ID in Options.TraceURL.
const TracePlaceholder = api.TracePlaceholder

// OmittedGroups returns the comma-separated result of omitted, which may be nil.
func OmittedGroups(omitted func() []string) string {
	if omitted == nil {
		return ""
	}
	return strings.Join(omitted(), ", ")
}
