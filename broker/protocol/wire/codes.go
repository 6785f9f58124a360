package wire

import (
	"math"
)

// Request codes (org.apache.rocketmq.remoting.protocol.RequestCode).
const (
	SendMessage             = 10
	PullMessage             = 11
	QueryMessage            = 12
	QueryConsumerOffset     = 14
	UpdateConsumerOffset    = 15
	UpdateTopic             = 17
	UpdateTopicList         = 18
	AllTopicConfig          = 21
	UpdateBrokerConfig      = 25
	BrokerConfig            = 26
	BrokerRuntimeInfo       = 28
	OffsetByTimestamp       = 29
	MaxOffset               = 30
	MinOffset               = 31
	EarliestStoreTime       = 32
	ViewMessage             = 33
	Heartbeat               = 34
	Unregister              = 35
	EndTransaction          = 37
	ConsumerList            = 38
	CheckTransaction        = 39
	ConsumerIDsChanged      = 40
	SendMessageBack         = 36
	LockBatch               = 41
	UnlockBatch             = 42
	CheckClientConfig       = 46
	PutKV                   = 100
	GetKV                   = 101
	DeleteKV                = 102
	RegisterBroker          = 103
	UnregisterBroker        = 104
	RouteInfo               = 105
	ClusterInfo             = 106
	UpdateGroup             = 200
	AllGroupConfig          = 201
	TopicStats              = 202
	ConsumerConnections     = 203
	ProducerConnections     = 204
	WipeWritePerm           = 205
	AllTopics               = 206
	DeleteGroup             = 207
	ConsumeStats            = 208
	DeleteTopicInBroker     = 215
	DeleteTopicInNameServer = 216
	RegisterTopic           = 217
	KVList                  = 219
	ResetClientOffset       = 220
	ClientConsumerStatus    = 221
	ResetOffset             = 222
	ConsumerStatus          = 223
	TopicsByCluster         = 224
	UpdateGroupList         = 225
	TopicConsumeByWho       = 300
	ConsumeTimeSpan         = 303
	SystemTopicsNameServer  = 304
	SystemTopicsBroker      = 305
	CleanConsumeQueues      = 306
	ConsumerRunningInfo     = 307
	CorrectionOffset        = 308
	ConsumeDirectly         = 309
	SendMessageV2           = 310
	CloneGroupOffset        = 314
	BrokerStats             = 315
	CleanUnusedTopics       = 316
	BrokerConsumeStats      = 317
	UpdateNameServerConfig  = 318
	NameServerConfig        = 319
	SendBatch               = 320
	QueryConsumeQueue       = 321
	QueryDataVersion        = 322
	ResumeCheck             = 323
	SendReply               = 324
	SendReplyV2             = 325
	PushReply               = 326
	AddWritePerm            = 327
	AllProducers            = 328
	DeleteExpiredLog        = 329
	TopicConfig             = 351
	GroupConfig             = 352
	LitePull                = 361
	RecallMessage           = 370
	QueryAssignment         = 400
	SetRequestMode          = 401
	AllRequestModes         = 402
	UpdateStaticTopic       = 513
	CreateUser              = 3001
	UpdateUser              = 3002
	DeleteUser              = 3003
	GetUser                 = 3004
	ListUsers               = 3005
	CreateACL               = 3006
	UpdateACL               = 3007
	DeleteACL               = 3008
	GetACL                  = 3009
	ListACLs                = 3010
	DeleteTopicList         = 5002
	DeleteGroupList         = 5003
	PopMessage              = 200050
	AckMessage              = 200051
	ChangeInvisibleTime     = 200053
	Notification            = 200054
	PollingInfo             = 200055
	BrokerLiteInfo          = 200074
	ParentTopicInfo         = 200075
	LiteTopicInfo           = 200076
	LiteClientInfo          = 200077
	LiteGroupInfo           = 200078
	TriggerLiteDispatch     = 200079
	BatchAckMessage         = 200151

	// Contrail's extensions. They are far from RocketMQ's codes, but still fit in the two bytes of
	// a binary header.
	BrokerGroupInfo     = 30100
	BrokerGroupTransfer = 30101
	BrokerGroupMembers  = 30102
	BrokerClusterInfo   = 30103
	BrokerClusterChange = 30104
	Scheduled           = 30105
	Transactions        = 30106
	DecideTransaction   = 30107
	DeadLetters         = 30108
	ResendDeadLetter    = 30109
	Recollection        = 30110
	ClientGone          = 30111
	InspectGroup        = 30112
	NodeFlow            = 30113
	NodeAlerts          = 30114
	Rules               = 30115
	ChangeRules         = 30116
	InspectTopics       = 30117
	InspectGroups       = 30118
	ResendChanged       = 30119
	Backup              = 30120
	NodeSignals         = 30121
	Registry            = 30122
	Audit               = 30123
	MarkDeadLetters     = 30124
)

// Request codes of Contrail's extensions for cluster-wide settings.
const (
	Retention     = 30130
	RetentionLoss = 30131
)

// Replay is the request code with which a node delivers stored messages to a consumer group again.
const Replay = 30140

// Request codes of Contrail's extensions for searches inside bodies.
const (
	DescribeRange = 30150
	ReadRange     = 30151
)

// Request codes of Contrail's extensions that control the flow of messages.
const (
	NodeControls = 30160
	UnblockQueue = 30161
)

// NodeConsole is the request code with which a command finds a node's console.
const NodeConsole = 30170

// NodeReach is a Contrail extension with which a node asks another which hosts have fetched routes or connected.
const NodeReach = 30171

// Contrail extensions between nodes, for clients and replicas that the sender does not have.
const (
	ReadReplica  = 30172
	ForwardReply = 30173
)

// NodeRejections is a Contrail extension with which a node asks another which sends it has rejected during a migration.
const NodeRejections = 30174

// NodeHeldRows is a Contrail extension with which a node asks another for the rows of the trail that it has in memory.
const NodeHeldRows = 30175

// wide maps the low 16 bits of each code that does not fit in a binary header to the full code.
var (
	wide      = map[int32]int32{}
	leastWide = int32(math.MaxInt32) // smallest key in wide; lower codes skip the lookup
)

func init() {
	for _, code := range []int32{PopMessage, AckMessage, ChangeInvisibleTime, Notification, PollingInfo,
		BrokerLiteInfo, ParentTopicInfo, LiteTopicInfo, LiteClientInfo, LiteGroupInfo, TriggerLiteDispatch,
		BatchAckMessage} {
		wide[code&0xffff] = code
		leastWide = min(leastWide, code&0xffff)
	}
}

// Widen restores a request code that was truncated to 16 bits in a binary header. Other codes are
// returned unchanged.
func Widen(code int32) int32 {
	if code < leastWide {
		return code
	}
	if whole, ok := wide[code]; ok {
		return whole
	}
	return code
}

// PageField is a Contrail extension of AllTopicConfig and AllGroupConfig. In a request, it asks for one page that starts
// at the given name. In the response's JSON, it holds the first name of the next page, if there is one.
const (
	PageField = "_ctrlPage"
	FirstPage = "!" // sorts before every valid name
)

// OnlyField is another extension of those requests. In a request, it has the names that are wanted, with a space between
// them. In the response's JSON, it holds the number of entries that were left out.
const OnlyField = "_ctrlOnly"

// Request codes for a cluster with a standby site.
const (
	SiteStatus = 30190
	SiteChange = 30191
	SiteLost   = 30192
)
