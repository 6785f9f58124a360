// Package brokerconf reads RocketMQ's broker.conf, and maps each of its keys to Contrail's equivalent.
//
// keys.go has the table of keys. broker/operations/rocketmq/plain_account.go converts the permissions of plain_acl.yml.
package brokerconf

import (
	"regexp"
	"strings"
)

// A Key describes one of RocketMQ's broker settings.
type Key struct {
	// Setting is the corresponding Contrail setting, or "" if there is none.
	Setting string
	// Unnecessary is set if Contrail does the key's job without a setting.
	Unnecessary bool
	// Note suggests an alternative, or explains why the value is not converted. It may be empty.
	Note string

	convert converter // nil if the value should not be copied
}

// String completes a sentence that starts with the key's name.
func (k Key) String() string {
	text := "has no equivalent"
	switch {
	case k.Setting != "":
		text = "is " + k.Setting
	case k.Unnecessary:
		text = "is unnecessary"
	}
	if k.Note != "" {
		text += ": " + k.Note
	}
	return text
}

func unnecessary(why string) Key { return Key{Unnecessary: true, Note: why} }

var (
	replicated = unnecessary("this becomes a single node; for replicas, set up a cluster, whose nodes elect their leaders (docs/cluster.md)")
	diskSpace  = Key{Note: "log.keepBytes limits the size of the log"}
	metrics    = Key{Note: "the console serves /metrics for Prometheus"}
	users      = Key{Note: `"contrail import" copies users from plain_acl.yml or from a running cluster`}
)

// keys holds the settings that need individual handling. The families cover most others.
var keys = map[string]Key{
	"brokerClusterName":                  {Setting: "cluster", convert: name},
	"brokerName":                         {Setting: "broker", convert: name},
	"listenPort":                         {Setting: "remoting.listen", convert: listenAddress},
	"bindAddress":                        {Setting: "remoting.listen", convert: listenAddress},
	"brokerIP1":                          {Setting: "remoting.advertise", convert: advertisedAddress},
	"fileReservedTime":                   {Setting: "log.keepFor", convert: number("h")},
	"flushDiskType":                      {Setting: "log.ack", convert: ack},
	"maxMessageSize":                     {Setting: "log.maxMessageBytes", convert: number("")},
	"maxTransferCountOnMessageInMemory":  {Setting: "log.pullMessages", convert: number("")},
	"autoCreateTopicEnable":              {Setting: "log.autoCreateTopic", convert: boolean("true", "false")},
	"autoCreateSubscriptionGroup":        {Setting: "log.autoCreateGroup", convert: boolean("true", "false")},
	"traceTopicEnable":                   {Setting: "log.traceTopic", convert: boolean("true", "false")},
	"messageDelayLevel":                  {Setting: "timers.delayLevels", convert: words},
	"timerMaxDelaySec":                   {Setting: "timers.maxDelay", convert: number("s")},
	"transactionTimeOut":                 {Setting: "transactions.timeout", convert: number("ms")},
	"transactionCheckInterval":           {Setting: "transactions.checkInterval", convert: number("ms")},
	"transactionCheckMax":                {Setting: "transactions.checksMax", convert: number("")},
	"priorityOrderAsc":                   {Setting: "priorities.zeroIsHighest", convert: boolean("false", "true")},
	"useSeparateRetryQueue":              {Setting: "priorities.separateRetries", convert: boolean("true", "false")},
	"popFromRetryProbabilityForPriority": {Setting: "priorities.retriesFirst", convert: number("")},
	"aclEnable":                          {Setting: "access.mode", convert: accessMode},
	"authenticationEnabled":              {Setting: "access.mode", convert: accessMode},
	"authorizationEnabled":               {Setting: "access.mode", convert: accessMode},

	// Copying these two would let a trial node write among RocketMQ's files, or take over the routes of the running broker.
	"storePathRootDir": {Setting: "dir", Note: "choose an empty directory, because Contrail cannot read RocketMQ's files"},
	"namesrvAddr": {Setting: "nameServer.addresses",
		Note: "set it only to register with other name servers, because the node runs its own on port 9876"},
	"initAuthenticationUser": {Setting: "access.admin", Note: "put the user's secret in access.secretFile"},

	"brokerId": replicated, "brokerRole": replicated, "brokerIP2": replicated, "preferredLeaderId": replicated,

	"deleteWhen":           unnecessary("expired messages are deleted at any time of day"),
	"enablePropertyFilter": unnecessary("SQL filters are always on"),
	"filterSupportRetry":   unnecessary("SQL filters are always on"),
	"timerWheelEnable":     unnecessary("scheduled messages are always on"),
	"recallMessageEnable":  unnecessary("scheduled messages can always be recalled"),
	"longPollingEnable":    unnecessary("long polling is always on"),
	"messageIndexEnable":   unnecessary("messages can always be looked up by key"),
	"rocketmqHome":         unnecessary("Contrail is a single program"),

	"defaultTopicQueueNums":     {Note: "new topics are modeled on the topic TBW102, whose queues you can change"},
	"defaultMessageRequestMode": {Note: "use mqadmin setConsumeMode for each group"},
	"brokerPermission":          {Note: "set the permission of each topic"},
	"rejectTransactionMessage":  {Note: "transactions are always accepted"},
	"msgTraceTopicName":         {Note: "the trace topic is RMQ_SYS_TRACE_TOPIC"},
	"slaveReadEnable":           {Note: "consumers read from the leader"},
	"diskMaxUsedSpaceRatio":     diskSpace,
	"cleanFileForciblyEnable":   diskSpace,
}

// families describes keys by their names, because every release of RocketMQ adds some. The first match applies.
var families = []struct {
	names *regexp.Regexp
	Key
}{
	{regexp.MustCompile(`ThreadPool|PoolQueueCapacity$|Threads$|ThreadNum$|^waitTimeMillsIn|^(server|client)(Socket|Pooled|Async|Oneway)|^useEpoll|^useReentrantLock`),
		unnecessary("the node sizes its own threads, queues and buffers")},
	{regexp.MustCompile(`^ha[A-Z]|^dLeger|^enableDLeger|[cC]ontroller|[sS]yncReplicas$|^totalReplicas$|SyncStateSet|[sS]lave`), replicated},
	{regexp.MustCompile(`^storePath|^(storeCheckpoint|abortFile)$`), unnecessary("all data is stored under dir")},
	{regexp.MustCompile(`[mM]app?edFile|CommitLog|ConsumeQueue|^flush[A-Z]|^transientStorePool|^osPageCache|^max(HashSlot|Index)Num$|HangedFile|^messageIndex|^accessMessageInMemory|(?i:rocksdb)`),
		unnecessary("it tunes RocketMQ's storage files")},
	{regexp.MustCompile(`(?i:^fetchNamesrvAddr)`), unnecessary("the node runs its own name server")},
	{regexp.MustCompile(`^diskSpace`), diskSpace},
	{regexp.MustCompile(`^metrics[A-Z]`), metrics},
	{regexp.MustCompile(`^(authentication|authorization|acl)[A-Z]|^innerClientAuthentication|^migrateAuth`), users},
}

var separators = strings.NewReplacer("_", "", "-", "", ".", "")

// Lookup describes a key, and reports whether it is recognized as one of RocketMQ's.
func Lookup(name string) (Key, bool) {
	if k, ok := keys[name]; ok {
		return k, true
	}
	joined := separators.Replace(name)
	for right, k := range keys {
		if strings.EqualFold(joined, right) {
			return Key{Note: "RocketMQ ignores this spelling; " + right + " " + k.String()}, true
		}
	}
	for _, f := range families {
		if f.names.MatchString(name) {
			return f.Key, true
		}
	}
	return Key{}, false
}
