package inspect

import "strings"

// ClientDetail is a client with its subscriptions and settings.
type ClientDetail struct {
	Client   Client          `json:"client"`   // the client's connection
	Consumes []Consuming     `json:"consumes"` // one entry for each of the client's consumer groups
	Settings *ClientSettings `json:"settings"` // null for remoting clients, and until a gRPC client sends its settings
}

// Consuming describes one consumer group in a client's heartbeat.
type Consuming struct {
	Group         string         `json:"group"`         // consumer group name
	ConsumeType   string         `json:"consumeType"`   // CONSUME_ACTIVELY, CONSUME_PASSIVELY or CONSUME_POP
	Model         string         `json:"model"`         // CLUSTERING or BROADCASTING
	FromWhere     string         `json:"fromWhere"`     // where a new group starts, such as CONSUME_FROM_LAST_OFFSET
	Subscriptions []Subscription `json:"subscriptions"` // subscribed topics and their filters
}

// ClientSettings holds the effective settings of a gRPC client, as the broker last returned them. They combine the
// client's own values with those that the broker decides. The value is read-only.
type ClientSettings struct {
	GivenAt        int64     `json:"givenAt"`              // when the broker returned these settings, Unix ms
	ClientType     string    `json:"clientType"`           // for example PRODUCER, PUSH_CONSUMER or SIMPLE_CONSUMER
	RequestTimeout int64     `json:"requestTimeoutMillis"` // request timeout in ms
	UserAgent      UserAgent `json:"userAgent"`            // the client's SDK and host
	// Access key with which the client signs its calls, or empty; it is not verified while access control is off.
	AccessKey    string      `json:"accessKey"`
	Backoff      *Backoff    `json:"backoff"`      // retry policy, if any
	Publishing   *Publishing `json:"publishing"`   // producer settings; null for a consumer
	Subscription *Subscribed `json:"subscription"` // consumer settings; null for a producer
	// Properties that the application has set on the client, as the Java SDK allows since 5.2.2; they are not verified.
	Properties map[string]string `json:"properties,omitempty"`
	// Number of further properties that are not listed.
	PropertiesOmitted int `json:"propertiesOmitted,omitempty"`
}

// UserAgent is an SDK's description of itself and its host.
type UserAgent struct {
	Language string `json:"language"` // language of the client library
	Version  string `json:"version"`  // version of the client library
	Platform string `json:"platform"` // operating system or runtime
	Hostname string `json:"hostname"` // name of the client's host
}

// Backoff is a retry policy.
type Backoff struct {
	MaxAttempts   int32   `json:"maxAttempts"`   // maximum number of attempts, including the first
	Strategy      string  `json:"strategy"`      // exponential, customized, or empty for none
	Initial       int64   `json:"initialMillis"` // first exponential delay in ms
	Max           int64   `json:"maxMillis"`     // longest exponential delay in ms
	Multiplier    float32 `json:"multiplier"`    // growth factor of exponential delays
	Delays        []int64 `json:"delaysMillis"`  // customized delays in ms, one for each retry
	DelaysOmitted int     `json:"delaysOmitted"` // number of further delays that are not listed
}

// Publishing holds the settings of a gRPC producer.
type Publishing struct {
	Topics        []string `json:"topics"`        // topics that the producer declared
	TopicsOmitted int      `json:"topicsOmitted"` // number of further topics that are not listed
	MaxBodyBytes  int32    `json:"maxBodyBytes"`  // maximum size of a message body in bytes
	// Whether the client checks message types against the topic.
	ValidateMessageType bool `json:"validateMessageType"`
}

// Subscribed holds the settings of a gRPC consumer.
type Subscribed struct {
	Group            string         `json:"group"`             // consumer group name
	FIFO             bool           `json:"fifo"`              // whether the group consumes in order
	ReceiveBatchSize int32          `json:"receiveBatchSize"`  // maximum number of messages per receive call
	LongPolling      int64          `json:"longPollingMillis"` // long-polling timeout in ms
	Subscriptions    []Subscription `json:"subscriptions"`     // subscribed topics and their filters
	// Number of further subscriptions that are not listed.
	SubscriptionsOmitted int `json:"subscriptionsOmitted"`
}

// Cut truncates s to at most n bytes and appends an ellipsis if anything was removed.
func Cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "") + "…"
}
