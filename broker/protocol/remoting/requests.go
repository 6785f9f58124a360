package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// servedBy specifies which replicas of a broker group can serve a request.
type servedBy uint8

const (
	// leader marks requests that read or change replicated state. Followers relay them.
	leader servedBy = iota + 1
	// anyReplica marks requests about this process or its clients, and requests whose handler
	// contacts the right node itself.
	anyReplica
)

// A request describes how one request code is served.
type request struct {
	do       func(*conn, *rpc.Call, *wire.Frame)
	message  func(*conn, *wire.Frame) // used instead of do for sends and pulls
	by       servedBy
	needs    permission
	slow     bool // may take long, so it is relayed on a separate lane
	longPoll bool // a long poll other than a pull
	// alwaysEnforce applies access control even in observe mode. Otherwise anyone could create a
	// user that would still be valid once access control is enforced.
	alwaysEnforce bool
	audit         *auditedRequest // from auditedRequests; nil if the request is not recorded
}

// requests is the dispatch table, by request code. Other codes are rejected as unsupported.
//
// The required permissions follow RocketMQ's DefaultAuthorizationContextBuilder and the annotations
// on its request headers, with three differences. Requests that RocketMQ allows for everyone
// because their header names no resource require a list or cluster permission. A user who may
// consume a topic can read its offsets without Get. Only super users can change users and policies.
var requests map[int32]*request

func init() {
	requests = map[int32]*request{
		wire.SendMessage: {message: (*conn).sendMessage, by: leader, needs: sendNeeds("topic", "sysFlag", "batch")},
		wire.PullMessage: {message: (*conn).pullMessage, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub)},
		wire.QueryMessage: {do: queryMessage, by: leader, needs: ofTopic("topic", reads), slow: true},
		wire.QueryConsumerOffset: {do: queryOffset, by: leader,
			needs: ofBoth("consumerGroup", "topic", reads)},
		wire.UpdateConsumerOffset: {do: updateOffset, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub|access.Update)},
		wire.UpdateTopic: {do: updateTopic, by: leader,
			needs: ofTopic("topic", access.Create|access.Update), slow: true},
		wire.UpdateTopicList: {do: updateTopicList, by: leader,
			needs: topicListNeeds, slow: true},
		wire.UpdateBrokerConfig: {do: updateBrokerConfig, by: anyReplica, needs: ofCluster(access.Update)},
		wire.AllTopicConfig:     {do: allTopicConfig, by: leader, needs: ofAllTopics, slow: true},
		wire.BrokerConfig:       {do: brokerConfig, by: anyReplica, needs: ofCluster(access.Get)},
		wire.BrokerRuntimeInfo:  {do: runtimeInfo, by: anyReplica, needs: ofCluster(access.Get)},
		wire.OffsetByTimestamp:  {do: offsetByTime, by: leader, needs: ofTopic("topic", uses)},
		wire.MaxOffset:          {do: maxOffset, by: leader, needs: ofTopic("topic", uses)},
		wire.MinOffset:          {do: minOffset, by: leader, needs: ofTopic("topic", uses)},
		wire.EarliestStoreTime:  {do: earliestStoreTime, by: leader, needs: ofTopic("topic", uses)},
		wire.ViewMessage:        {do: viewMessage, by: leader, needs: anyUser},
		wire.Heartbeat:          {do: heartbeat, by: anyReplica, needs: heartbeatNeeds},
		wire.Unregister:         {do: unregister, by: anyReplica, needs: unregisterNeeds},
		wire.SendMessageBack:    {do: sendMessageBack, by: leader, needs: ofGroup("group", access.Sub)},
		wire.EndTransaction:     {do: endTransaction, by: leader, needs: anyUser},
		wire.ConsumerList:       {do: consumerList, by: anyReplica, needs: ofGroup("consumerGroup", reads)},
		wire.LockBatch:          {do: lockBatch, by: leader, needs: lockNeeds},
		wire.UnlockBatch:        {do: unlockBatch, by: leader, needs: lockNeeds},
		wire.CheckClientConfig:  {do: checkClientConfig, by: anyReplica, needs: anyUser},
		wire.UpdateGroup:        {do: updateGroup, by: leader, needs: groupBodyNeeds, slow: true},
		wire.AllGroupConfig:     {do: allGroupConfig, by: leader, needs: ofAllGroups, slow: true},
		wire.TopicStats:         {do: topicStats, by: leader, needs: ofTopic("topic", access.Get), slow: true},
		wire.ConsumerConnections: {do: consumerConnections, by: anyReplica,
			needs: ofGroup("consumerGroup", access.Get)},
		wire.ProducerConnections: {do: producerConnections, by: anyReplica, needs: ofCluster(access.Get)},
		wire.DeleteGroup: {do: deleteGroup, by: leader,
			needs: ofGroup("groupName", access.Delete), slow: true},
		wire.DeleteTopicList: {do: deleteTopicList, by: leader, needs: deleteTopicListNeeds, slow: true},
		wire.DeleteGroupList: {do: deleteGroupList, by: leader, needs: deleteGroupListNeeds, slow: true},
		wire.ConsumeStats: {do: consumeStats, by: leader,
			needs: seeingTopic("topic", ofGroup("consumerGroup", access.Get)), slow: true},
		wire.DeleteTopicInBroker: {do: deleteTopic, by: leader,
			needs: ofTopic("topic", access.Delete), slow: true},
		wire.ResetOffset: {do: resetOffset, by: leader,
			needs: ofBoth("group", "topic", access.Update), slow: true},
		wire.ConsumerStatus: {do: consumerStatus, by: anyReplica,
			needs: seeingTopic("topic", ofGroup("group", access.Get)), slow: true},
		wire.UpdateGroupList: {do: updateGroupList, by: leader,
			needs: groupListNeeds, slow: true},
		wire.TopicConsumeByWho: {do: topicConsumeByWho, by: leader,
			needs: ofTopic("topic", access.Get), slow: true},
		wire.ConsumeTimeSpan: {do: consumeTimeSpan, by: leader,
			needs: seeingTopic("topic", ofGroup("group", access.Get)), slow: true},
		wire.SystemTopicsBroker: {do: systemTopics, by: leader, needs: ofAllTopics, slow: true},
		wire.CleanConsumeQueues: {do: nothingToClean, by: anyReplica, needs: ofCluster(access.Update)},
		wire.CleanUnusedTopics:  {do: nothingToClean, by: anyReplica, needs: ofCluster(access.Update)},
		wire.DeleteExpiredLog:   {do: nothingToClean, by: anyReplica, needs: ofCluster(access.Update)},
		wire.ConsumerRunningInfo: {do: consumerRunningInfo, by: anyReplica,
			needs: ofGroup("consumerGroup", access.Get), slow: true},
		wire.CorrectionOffset: {do: correctionOffset, by: leader,
			needs: seeingGroup("compareGroup", ofTopic("topic", access.Get)), slow: true},
		wire.ConsumeDirectly: {do: consumeDirectly, by: anyReplica,
			needs: verifyNeeds, slow: true},
		wire.SendMessageV2:      {message: (*conn).sendMessageV2, by: leader, needs: sendNeeds("b", "f", "m")},
		wire.CloneGroupOffset:   {do: cloneGroupOffset, by: leader, needs: seeingTopic("topic", cloneNeeds), slow: true},
		wire.BrokerStats:        {do: brokerStats, by: anyReplica, needs: ofCluster(access.Get)},
		wire.BrokerConsumeStats: {do: brokerConsumeStats, by: leader, needs: ofAllGroups, slow: true},
		wire.QueryConsumeQueue: {do: queryConsumeQueue, by: leader,
			needs: seeingGroup("consumerGroup", ofTopic("topic", access.Get)), slow: true},
		wire.SendBatch:    {message: (*conn).sendBatch, by: leader, needs: sendNeeds("b", "f", "m")},
		wire.ResumeCheck:  {do: resumeCheck, by: leader, needs: ofCluster(access.Update), slow: true},
		wire.SendReply:    {do: sendReply, by: leader, needs: replyNeeds("topic")},
		wire.SendReplyV2:  {do: sendReplyV2, by: leader, needs: replyNeeds("b")},
		wire.AllProducers: {do: allProducers, by: anyReplica, needs: ofCluster(access.Get)},
		wire.TopicConfig:  {do: topicConfig, by: leader, needs: ofTopic("topic", access.Get)},
		wire.GroupConfig:  {do: groupConfig, by: leader, needs: ofGroup("group", access.Get)},
		wire.LitePull: {message: (*conn).litePull, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub)},
		wire.RecallMessage:       {do: recallMessage, by: leader, needs: ofTopic("topic", access.Pub)},
		wire.QueryAssignment:     {do: queryAssignment, by: anyReplica, needs: assignmentNeeds(access.Sub)},
		wire.SetRequestMode:      {do: setRequestMode, by: leader, needs: assignmentNeeds(access.Update)},
		wire.AllRequestModes:     {do: allRequestModes, by: leader, needs: ofAllGroups},
		wire.UpdateStaticTopic:   {do: updateStaticTopic, by: leader, needs: ofTopic("topic", access.Create|access.Update), slow: true},
		wire.CreateUser:          {do: createUser, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.UpdateUser:          {do: updateUser, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.DeleteUser:          {do: deleteUser, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.GetUser:             {do: getUser, by: anyReplica, needs: ofCluster(access.Get)},
		wire.ListUsers:           {do: listUsers, by: anyReplica, needs: ofCluster(access.Get)},
		wire.CreateACL:           {do: createACL, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.UpdateACL:           {do: updateACL, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.DeleteACL:           {do: deleteACL, by: anyReplica, needs: superOnly, alwaysEnforce: true},
		wire.GetACL:              {do: getACL, by: anyReplica, needs: ofCluster(access.Get)},
		wire.ListACLs:            {do: listACLs, by: anyReplica, needs: ofCluster(access.Get)},
		wire.BrokerGroupInfo:     {do: brokerGroupInfo, by: anyReplica, needs: ofCluster(access.Get)},
		wire.BrokerGroupTransfer: {do: brokerGroupTransfer, by: leader, needs: ofCluster(access.Update)},
		wire.BrokerGroupMembers:  {do: brokerGroupMembers, by: leader, needs: ofCluster(access.Update)},
		wire.BrokerClusterInfo:   {do: clusterInfo, by: anyReplica, needs: ofCluster(access.Get)},
		wire.BrokerClusterChange: {do: clusterChange, by: anyReplica, needs: clusterChangeNeeds},
		wire.Retention:           {do: retention, by: anyReplica, needs: ofCluster(access.Update)},
		wire.RetentionLoss:       {do: retentionLoss, by: anyReplica, needs: nodeOnly},
		wire.Scheduled:           {do: scheduled, by: leader, needs: ofCluster(access.Get)},
		wire.Transactions:        {do: transactions, by: leader, needs: ofCluster(access.Get)},
		wire.DecideTransaction:   {do: decideTransaction, by: leader, needs: ofCluster(access.Update)},
		wire.DeadLetters:         {do: deadLetters, by: leader, needs: ofGroup("consumerGroup", access.Get)},
		wire.ResendDeadLetter: {do: resendDeadLetter, by: leader,
			needs: ofGroup("consumerGroup", access.Update)},
		wire.MarkDeadLetters: {do: markDeadLetters, by: leader, needs: ofGroup("consumerGroup", access.Update), slow: true},
		wire.ResendChanged:   {do: resendChanged, by: leader, needs: ofGroup("consumerGroup", access.Update)},
		wire.Backup:          {do: copyForBackup, by: anyReplica, needs: superOnly},
		wire.Replay:          {do: replayMessages, by: leader, needs: nodeOnly},
		wire.Recollection:    {do: recollection, by: anyReplica, needs: nodeOnly},
		wire.ClientGone:      {do: relayedClientGone, by: anyReplica, needs: nodeOnly},
		wire.InspectGroup: {do: inspectGroup, by: leader,
			needs: ofGroup("consumerGroup", access.Get), slow: true},
		wire.NodeFlow:       {do: nodeFlow, by: anyReplica, needs: nodeOnly},
		wire.UnblockQueue:   {do: unblockQueue, by: leader, needs: nodeOnly},
		wire.NodeControls:   {do: nodeControls, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.NodeConsole:    {do: nodeConsole, by: anyReplica, needs: anyUser},
		wire.NodeReach:      {do: nodeReach, by: anyReplica, needs: nodeOnly},
		wire.ReadReplica:    {do: readReplica, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.ForwardReply:   {do: forwardReply, by: anyReplica, needs: nodeOnly},
		wire.NodeRejections: {do: nodeRejections, by: anyReplica, needs: nodeOnly},
		wire.NodeHeldRows:   {do: nodeHeldRows, by: anyReplica, needs: nodeOnly, slow: true, alwaysEnforce: true},
		wire.SiteStatus:     {do: siteStatus, by: anyReplica, needs: ofCluster(access.Get)},
		wire.SiteChange:     {do: siteChange, by: anyReplica, needs: superOnly},
		wire.SiteLost:       {do: siteLost, by: anyReplica, needs: superOnly},
		wire.NodeSignals:    {do: nodeSignals, by: anyReplica, needs: nodeOnly},
		wire.NodeAlerts:     {do: nodeAlerts, by: anyReplica, needs: nodeOnly},
		wire.Rules:          {do: rules, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.Registry:       {do: nodeRegistry, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.Audit:          {do: nodeAudit, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.ChangeRules:    {do: storeRules, by: anyReplica, needs: nodeOnly, alwaysEnforce: true},
		wire.DescribeRange:  {do: describeRange, by: leader, needs: nodeOnly, slow: true, alwaysEnforce: true},
		wire.ReadRange:      {do: readRange, by: leader, needs: nodeOnly, slow: true, alwaysEnforce: true},
		wire.InspectTopics:  {do: inspectTopics, by: leader, needs: inspectTopicsNeeds, slow: true},
		wire.InspectGroups:  {do: inspectGroups, by: leader, needs: ofAllGroups, slow: true},
		wire.PopMessage: {do: popMessage, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub), longPoll: true},
		wire.AckMessage: {do: ackMessage, by: leader, needs: ofGroup("consumerGroup", access.Sub)},
		wire.ChangeInvisibleTime: {do: changeInvisibleTime, by: leader,
			needs: ofGroup("consumerGroup", access.Sub)},
		wire.Notification: {do: notification, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub), longPoll: true},
		wire.PollingInfo:     {do: pollingInfo, by: leader, needs: seeingTopic("topic", ofGroup("consumerGroup", reads))},
		wire.BrokerLiteInfo:  {do: brokerLiteInfo, by: leader, needs: ofCluster(access.Get)},
		wire.ParentTopicInfo: {do: parentTopicInfo, by: leader, needs: ofTopic("topic", access.Get)},
		wire.LiteTopicInfo:   {do: liteTopicInfo, by: leader, needs: ofTopic("parentTopic", access.Get)},
		wire.LiteClientInfo:  {do: liteClientInfo, by: leader, needs: seeingTopic("parentTopic", ofGroup("group", access.Get))},
		wire.LiteGroupInfo:   {do: liteGroupInfo, by: leader, needs: ofGroup("group", access.Get), slow: true},
		wire.TriggerLiteDispatch: {do: triggerLiteDispatch, by: leader, needs: ofGroup("group", access.Update),
			slow: true},
		wire.BatchAckMessage: {do: batchAck, by: leader, needs: batchAckNeeds},
	}
	for code, a := range auditedRequests {
		requests[code].audit = a
	}
}

// leaderOnly reports whether only the leader can serve the request code.
func leaderOnly(code int32) bool {
	r := requests[code]
	return r != nil && r.by == leader
}

// isLongPoll reports whether the request code is a long poll other than a pull.
func isLongPoll(code int32) bool {
	r := requests[code]
	return r != nil && r.longPoll
}

// alwaysEnforced reports whether access control is enforced for the request code even in observe mode.
func alwaysEnforced(code int32) bool {
	r := requests[code]
	return r != nil && r.alwaysEnforce
}
