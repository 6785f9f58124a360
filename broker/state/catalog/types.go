package catalog

import (
	"maps"
	"strings"
)

// Permissions of a topic (org.apache.rocketmq.common.constant.PermName).
const (
	PermInherit = 1
	PermWrite   = 2
	PermRead    = 4
)

// Attributes of topics (org.apache.rocketmq.common.TopicAttributes).
const (
	MessageType    = "message.type"
	TypeLite       = "LITE"                  // a value of MessageType
	TypePriority   = "PRIORITY"              // a value of MessageType
	LiteExpiration = "lite.topic.expiration" // idle minutes until a lite topic expires; -1 for never
)

// RequestModePrefix and a consumer group's name form the topic attribute that says whether the group pulls or pops.
const RequestModePrefix = "message.request.mode."

// MaxQueues is the maximum number of a topic's queues in one broker group.
const MaxQueues = 1024

// Topic is RocketMQ's TopicConfig, with the same JSON field names.
type Topic struct {
	Name        string            `json:"topicName"`
	ReadQueues  int32             `json:"readQueueNums"`
	WriteQueues int32             `json:"writeQueueNums"`
	Perm        int32             `json:"perm"`
	FilterType  string            `json:"topicFilterType" enum:"SINGLE_TAG,MULTI_TAG"`
	SysFlag     int32             `json:"topicSysFlag"`
	Order       bool              `json:"order"`
	Attributes  map[string]string `json:"attributes,omitempty"`
}

// Group is RocketMQ's SubscriptionGroupConfig, with the same JSON field names.
type Group struct {
	Name                   string              `json:"groupName"`
	ConsumeEnable          bool                `json:"consumeEnable"`
	ConsumeFromMinEnable   bool                `json:"consumeFromMinEnable"`
	ConsumeBroadcastEnable bool                `json:"consumeBroadcastEnable"`
	ConsumeMessageOrderly  bool                `json:"consumeMessageOrderly"`
	RetryQueues            int32               `json:"retryQueueNums"`
	RetryMaxTimes          int32               `json:"retryMaxTimes"`
	RetryPolicy            *RetryPolicy        `json:"groupRetryPolicy,omitempty"`
	BrokerID               int64               `json:"brokerId"`
	WhichBrokerWhenSlow    int64               `json:"whichBrokerWhenConsumeSlowly"`
	NotifyIDsChangedEnable bool                `json:"notifyConsumerIdsChangedEnable"`
	SysFlag                int32               `json:"groupSysFlag"`
	ConsumeTimeoutMinutes  int32               `json:"consumeTimeoutMinute"`
	SubscriptionDataSet    []GroupSubscription `json:"subscriptionDataSet,omitempty"`
	Attributes             map[string]string   `json:"attributes,omitempty"`

	// CreatedMillis is when the group was created in the cluster, or 0 if a release before 0.8.0 stored it. It is not a setting:
	// no request can change it, and checkpoints' hashes leave it out, because replicas may differ in the second case.
	CreatedMillis int64 `json:"createdAt,omitempty"`
}

// Settings returns the group as RocketMQ's tools know it.
func (g Group) Settings() Group {
	g.CreatedMillis = 0
	return g
}

// RetryPolicy is RocketMQ's GroupRetryPolicy.
type RetryPolicy struct {
	Type        string                  `json:"type" enum:"EXPONENTIAL,CUSTOMIZED"`
	Exponential *ExponentialRetryPolicy `json:"exponentialRetryPolicy,omitempty"`
	Customized  *CustomizedRetryPolicy  `json:"customizedRetryPolicy,omitempty"`
}

// ExponentialRetryPolicy delays retry n by initial*multiplier^n milliseconds, up to max.
type ExponentialRetryPolicy struct {
	InitialMillis int64 `json:"initial"`
	MaxMillis     int64 `json:"max"`
	Multiplier    int64 `json:"multiplier"`
}

// CustomizedRetryPolicy delays retry n by next[n] milliseconds. The last value applies to all
// further retries.
type CustomizedRetryPolicy struct {
	NextMillis []int64 `json:"next"`
}

// GroupSubscription is one fixed subscription of a group (SimpleSubscriptionData).
type GroupSubscription struct {
	Topic          string `json:"topic"`
	ExpressionType string `json:"expressionType"`
	Expression     string `json:"expression"`
	Version        int64  `json:"version"`
}

// NewTopic returns a topic with RocketMQ's defaults.
func NewTopic(name string, queues int32) Topic {
	return Topic{Name: name, ReadQueues: queues, WriteQueues: queues, Perm: PermRead | PermWrite,
		FilterType: "SINGLE_TAG"}
}

// NewGroup returns a group with RocketMQ's defaults.
func NewGroup(name string) Group {
	return Group{
		Name: name, ConsumeEnable: true, ConsumeFromMinEnable: true, ConsumeBroadcastEnable: true,
		RetryQueues: 1, RetryMaxTimes: DefaultRetries, WhichBrokerWhenSlow: 1, NotifyIDsChangedEnable: true,
		ConsumeTimeoutMinutes: 15,
	}
}

// OrderByKey is the group attribute that orders pops by message group instead of by queue.
const OrderByKey = "contrail.order.by.key"

// OrdersByKey reports whether the group has that attribute.
func (g *Group) OrdersByKey() bool { return strings.EqualFold(g.Attributes[OrderByKey], "true") }

// IsPriority reports whether the topic's queues are popped in priority order.
func (t *Topic) IsPriority() bool {
	return len(t.Attributes) > 0 && t.Attributes[MessageType] == TypePriority
}

// UsableQueues returns the number of queues that are both readable and writable. If the topic has no read
// queues or no write queues, it returns the other count.
func (t *Topic) UsableQueues() int32 {
	if t.ReadQueues == 0 || t.WriteQueues == 0 {
		return max(t.ReadQueues, t.WriteQueues)
	}
	return min(t.ReadQueues, t.WriteQueues)
}

// Equal reports whether two topics have the same settings.
func (t Topic) Equal(o Topic) bool {
	return t.Name == o.Name && t.ReadQueues == o.ReadQueues && t.WriteQueues == o.WriteQueues && t.Perm == o.Perm &&
		t.FilterType == o.FilterType && t.SysFlag == o.SysFlag && t.Order == o.Order &&
		maps.Equal(t.Attributes, o.Attributes)
}
