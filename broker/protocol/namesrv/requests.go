package namesrv

import (
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A request describes how one request code is served.
type request struct {
	do    func(*Server, *rpc.Call, *wire.Frame)
	needs access.Need // if it has no actions, only super users and nodes are allowed
}

func ofCluster(a access.Action) access.Need { return access.Need{Kind: access.Cluster, Actions: a} }
func ofTopic(a access.Action) access.Need   { return access.Need{Kind: access.Topic, Actions: a} }

// requests is the dispatch table, by request code. Route requests need no permission; see authorize.
var requests map[int32]*request

func init() {
	requests = map[int32]*request{
		wire.PutKV:                   {(*Server).putKV, ofCluster(access.Update)},
		wire.GetKV:                   {(*Server).getKV, ofCluster(access.Get)},
		wire.DeleteKV:                {(*Server).deleteKV, ofCluster(access.Update)},
		wire.RegisterBroker:          {do: (*Server).registerBroker},
		wire.UnregisterBroker:        {do: (*Server).unregisterBroker},
		wire.RouteInfo:               {do: (*Server).route},
		wire.ClusterInfo:             {(*Server).cluster, ofCluster(access.Get)},
		wire.WipeWritePerm:           {(*Server).wipeWritePerm, ofCluster(access.Update)},
		wire.AllTopics:               {(*Server).allTopics, ofTopic(access.List | access.Get)},
		wire.DeleteTopicInNameServer: {(*Server).deleteTopic, ofTopic(access.Delete)},
		wire.RegisterTopic:           {do: (*Server).registerTopic},
		wire.KVList:                  {(*Server).kvList, ofCluster(access.Get)},
		wire.TopicsByCluster:         {(*Server).topicsByCluster, ofTopic(access.List | access.Get)},
		wire.SystemTopicsNameServer:  {(*Server).systemTopics, ofTopic(access.List | access.Get)},
		wire.AddWritePerm:            {(*Server).addWritePerm, ofCluster(access.Update)},
		wire.UpdateNameServerConfig:  {(*Server).updateConfig, ofCluster(access.Update)},
		wire.NameServerConfig:        {(*Server).config, ofCluster(access.Get)},
		wire.QueryDataVersion:        {do: (*Server).queryDataVersion},
	}
}
