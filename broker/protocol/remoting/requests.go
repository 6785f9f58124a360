package remoting

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// answerer is who may answer a request in a broker group of several members.
type answerer uint8

const (
	// leader: it reads or changes what the group stores; other members relay it.
	leader answerer = iota + 1
	// anyMember: it is about this process or the clients that are connected to it, or the handler finds who knows.
	anyMember
)

// request is one code that this port serves.
type request struct {
	do      func(*conn, *rpc.Call, *wire.Frame)
	message func(*conn, *wire.Frame) // in place of do: what is gathered, or answered from the log
	by      answerer
	needs   permission
	slow    bool // the leader may take long: it is relayed apart from messages
	held    bool // the leader may hold it, besides pulls
	// is refused also where access control only observes: who could make users then would have them when it enforces
	always bool
}

// requests are all codes, by number. A code that is missing is refused as not supported.
//
// What they need is what org.apache.rocketmq.auth.authorization.builder.DefaultAuthorizationContextBuilder and the
// annotations of request headers say. Deviates: what Apache's lets anybody do, because its header names no resource,
// needs the right to list or to administer; reading offsets of a topic that one may read needs no Get; users and
// policies are changed by super users only.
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
		wire.UpdateBrokerConfig: {do: updateBrokerConfig, by: anyMember, needs: ofCluster(access.Update)},
		wire.AllTopicConfig:     {do: allTopicConfig, by: leader, needs: ofAllTopics, slow: true},
		wire.BrokerConfig:       {do: brokerConfig, by: anyMember, needs: ofCluster(access.Get)},
		wire.BrokerRuntimeInfo:  {do: runtimeInfo, by: anyMember, needs: ofCluster(access.Get)},
		wire.OffsetByTimestamp:  {do: offsetByTime, by: leader, needs: ofTopic("topic", uses)},
		wire.MaxOffset:          {do: maxOffset, by: leader, needs: ofTopic("topic", uses)},
		wire.MinOffset:          {do: minOffset, by: leader, needs: ofTopic("topic", uses)},
		wire.EarliestStoreTime:  {do: earliestStoreTime, by: leader, needs: ofTopic("topic", uses)},
		wire.ViewMessage:        {do: viewMessage, by: leader, needs: anybody},
		wire.Heartbeat:          {do: heartbeat, by: anyMember, needs: heartbeatNeeds},
		wire.Unregister:         {do: unregister, by: anyMember, needs: unregisterNeeds},
		wire.SendMessageBack:    {do: sendMessageBack, by: leader, needs: ofGroup("group", access.Sub)},
		wire.EndTransaction:     {do: endTransaction, by: leader, needs: anybody},
		wire.ConsumerList:       {do: consumerList, by: anyMember, needs: ofGroup("consumerGroup", reads)},
		wire.LockBatch:          {do: lockBatch, by: leader, needs: lockNeeds},
		wire.UnlockBatch:        {do: unlockBatch, by: leader, needs: lockNeeds},
		wire.CheckClientConfig:  {do: checkClientConfig, by: anyMember, needs: anybody},
		wire.UpdateGroup:        {do: updateGroup, by: leader, needs: groupBodyNeeds, slow: true},
		wire.AllGroupConfig:     {do: allGroupConfig, by: leader, needs: ofAllGroups, slow: true},
		wire.TopicStats:         {do: topicStats, by: leader, needs: ofTopic("topic", access.Get), slow: true},
		wire.ConsumerConnections: {do: consumerConnections, by: anyMember,
			needs: ofGroup("consumerGroup", access.Get)},
		wire.ProducerConnections: {do: producerConnections, by: anyMember, needs: ofCluster(access.Get)},
		wire.DeleteGroup: {do: deleteGroup, by: leader,
			needs: ofGroup("groupName", access.Delete), slow: true},
		wire.DeleteTopicList: {do: deleteTopicList, by: leader, needs: deleteTopicListNeeds, slow: true},
		wire.DeleteGroupList: {do: deleteGroupList, by: leader, needs: deleteGroupListNeeds, slow: true},
		wire.ConsumeStats: {do: consumeStats, by: leader,
			needs: ofGroup("consumerGroup", access.Get), slow: true},
		wire.DeleteTopicInBroker: {do: deleteTopic, by: leader,
			needs: ofTopic("topic", access.Delete), slow: true},
		wire.ResetOffset: {do: resetOffset, by: leader,
			needs: ofBoth("group", "topic", access.Update), slow: true},
		wire.ConsumerStatus: {do: consumerStatus, by: anyMember,
			needs: ofGroup("group", access.Get), slow: true},
		wire.UpdateGroupList: {do: updateGroupList, by: leader,
			needs: groupListNeeds, slow: true},
		wire.TopicConsumeByWho: {do: topicConsumeByWho, by: leader,
			needs: ofTopic("topic", access.Get), slow: true},
		wire.ConsumeTimeSpan: {do: consumeTimeSpan, by: leader,
			needs: ofGroup("group", access.Get), slow: true},
		wire.SystemTopicsBroker: {do: systemTopics, by: leader, needs: ofAllTopics, slow: true},
		wire.CleanConsumeQueues: {do: nothingToClean, by: anyMember, needs: ofCluster(access.Update)},
		wire.CleanUnusedTopics:  {do: nothingToClean, by: anyMember, needs: ofCluster(access.Update)},
		wire.DeleteExpiredLog:   {do: nothingToClean, by: anyMember, needs: ofCluster(access.Update)},
		wire.ConsumerRunningInfo: {do: consumerRunningInfo, by: anyMember,
			needs: ofGroup("consumerGroup", access.Get), slow: true},
		wire.CorrectionOffset: {do: correctionOffset, by: leader,
			needs: ofTopic("topic", access.Get), slow: true},
		wire.ConsumeDirectly: {do: consumeDirectly, by: anyMember,
			needs: verifyNeeds, slow: true},
		wire.SendMessageV2:      {message: (*conn).sendMessageV2, by: leader, needs: sendNeeds("b", "f", "m")},
		wire.CloneGroupOffset:   {do: cloneGroupOffset, by: leader, needs: cloneNeeds, slow: true},
		wire.BrokerStats:        {do: brokerStats, by: anyMember, needs: ofCluster(access.Get)},
		wire.BrokerConsumeStats: {do: brokerConsumeStats, by: leader, needs: ofAllGroups, slow: true},
		wire.QueryConsumeQueue:  {do: queryConsumeQueue, by: leader, needs: ofTopic("topic", access.Get), slow: true},
		wire.SendBatch:          {message: (*conn).sendBatch, by: leader, needs: sendNeeds("b", "f", "m")},
		wire.SendReply:          {do: sendReply, by: leader, needs: replyNeeds("topic")},
		wire.SendReplyV2:        {do: sendReplyV2, by: leader, needs: replyNeeds("b")},
		wire.AllProducers:       {do: allProducers, by: anyMember, needs: ofCluster(access.Get)},
		wire.TopicConfig:        {do: topicConfig, by: leader, needs: ofTopic("topic", access.Get)},
		wire.GroupConfig:        {do: groupConfig, by: leader, needs: ofGroup("group", access.Get)},
		wire.LitePull: {message: (*conn).litePull, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub)},
		wire.RecallMessage:       {do: recallMessage, by: leader, needs: ofTopic("topic", access.Pub)},
		wire.QueryAssignment:     {do: queryAssignment, by: anyMember, needs: assignmentNeeds(access.Sub)},
		wire.SetRequestMode:      {do: setRequestMode, by: leader, needs: assignmentNeeds(access.Update)},
		wire.AllRequestModes:     {do: allRequestModes, by: leader, needs: ofAllGroups},
		wire.CreateUser:          {do: createUser, by: anyMember, needs: superOnly, always: true},
		wire.UpdateUser:          {do: updateUser, by: anyMember, needs: superOnly, always: true},
		wire.DeleteUser:          {do: deleteUser, by: anyMember, needs: superOnly, always: true},
		wire.GetUser:             {do: getUser, by: anyMember, needs: ofCluster(access.Get)},
		wire.ListUsers:           {do: listUsers, by: anyMember, needs: ofCluster(access.Get)},
		wire.CreateACL:           {do: createACL, by: anyMember, needs: superOnly, always: true},
		wire.UpdateACL:           {do: updateACL, by: anyMember, needs: superOnly, always: true},
		wire.DeleteACL:           {do: deleteACL, by: anyMember, needs: superOnly, always: true},
		wire.GetACL:              {do: getACL, by: anyMember, needs: ofCluster(access.Get)},
		wire.ListACLs:            {do: listACLs, by: anyMember, needs: ofCluster(access.Get)},
		wire.BrokerGroupInfo:     {do: brokerGroupInfo, by: anyMember, needs: ofCluster(access.Get)},
		wire.BrokerGroupTransfer: {do: brokerGroupTransfer, by: leader, needs: ofCluster(access.Update)},
		wire.BrokerGroupMembers:  {do: brokerGroupMembers, by: leader, needs: ofCluster(access.Update)},
		wire.BrokerClusterInfo:   {do: clusterInfo, by: anyMember, needs: ofCluster(access.Get)},
		wire.BrokerClusterChange: {do: clusterChange, by: anyMember, needs: clusterChangeNeeds},
		wire.Scheduled:           {do: scheduled, by: leader, needs: ofCluster(access.Get)},
		wire.Transactions:        {do: transactions, by: leader, needs: ofCluster(access.Get)},
		wire.DecideTransaction:   {do: decideTransaction, by: leader, needs: ofCluster(access.Update)},
		wire.DeadLetters:         {do: deadLetters, by: leader, needs: ofGroup("consumerGroup", access.Get)},
		wire.ResendDeadLetter: {do: resendDeadLetter, by: leader,
			needs: ofGroup("consumerGroup", access.Update)},
		wire.ResendChanged: {do: resendChanged, by: leader, needs: ofGroup("consumerGroup", access.Update)},
		wire.Backup:        {do: copyForBackup, by: anyMember, needs: superOnly},
		wire.Recollection:  {do: recollection, by: anyMember, needs: nodeOnly},
		wire.ClientGone:    {do: relayedClientGone, by: anyMember, needs: nodeOnly},
		wire.InspectGroup: {do: inspectGroup, by: leader,
			needs: ofGroup("consumerGroup", access.Get), slow: true},
		wire.NodeFlow:      {do: nodeFlow, by: anyMember, needs: nodeOnly},
		wire.NodeSignals:   {do: nodeSignals, by: anyMember, needs: nodeOnly},
		wire.NodeAlarms:    {do: nodeAlarms, by: anyMember, needs: nodeOnly},
		wire.Rules:         {do: rules, by: anyMember, needs: nodeOnly, always: true},
		wire.ChangeRules:   {do: storeRules, by: anyMember, needs: nodeOnly, always: true},
		wire.InspectTopics: {do: inspectTopics, by: leader, needs: inspectTopicsNeeds, slow: true},
		wire.InspectGroups: {do: inspectGroups, by: leader, needs: ofAllGroups, slow: true},
		wire.PopMessage: {do: popMessage, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub), held: true},
		wire.AckMessage: {do: ackMessage, by: leader, needs: ofGroup("consumerGroup", access.Sub)},
		wire.ChangeInvisibleTime: {do: changeInvisibleTime, by: leader,
			needs: ofGroup("consumerGroup", access.Sub)},
		wire.Notification: {do: notification, by: leader,
			needs: ofBoth("consumerGroup", "topic", access.Sub), held: true},
		wire.PollingInfo:     {do: pollingInfo, by: leader, needs: ofGroup("consumerGroup", reads)},
		wire.BrokerLiteInfo:  {do: brokerLiteInfo, by: leader, needs: ofCluster(access.Get)},
		wire.ParentTopicInfo: {do: parentTopicInfo, by: leader, needs: ofTopic("topic", access.Get)},
		wire.LiteTopicInfo:   {do: liteTopicInfo, by: leader, needs: ofTopic("parentTopic", access.Get)},
		wire.LiteClientInfo:  {do: liteClientInfo, by: leader, needs: ofGroup("group", access.Get)},
		wire.LiteGroupInfo:   {do: liteGroupInfo, by: leader, needs: ofGroup("group", access.Get), slow: true},
		wire.TriggerLiteDispatch: {do: triggerLiteDispatch, by: leader, needs: ofGroup("group", access.Update),
			slow: true},
		wire.BatchAckMessage: {do: batchAck, by: leader, needs: batchAckNeeds},
	}
}

// leaderOnly says that only the leader may answer a code.
func leaderOnly(code int32) bool {
	r := requests[code]
	return r != nil && r.by == leader
}

// holds says that the leader may hold a request that is no pull.
func holds(code int32) bool {
	r := requests[code]
	return r != nil && r.held
}

// refusedAlways says that access control refuses a code also while it only observes.
func refusedAlways(code int32) bool {
	r := requests[code]
	return r != nil && r.always
}
