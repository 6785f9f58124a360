package sources

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/api"
)

// The restricted and the masked sources embed these lists of methods that they pass on unchanged, and never the source's
// own interface. A new method of a source therefore does not compile until each wrapper implements it, or it is added here.
type (
	// PlainActions returns no keys or bodies, and acts on names for which the handlers check the user's rights.
	PlainActions interface {
		Resend(group string, l api.LetterRef, change *inspect.LetterChange, again bool, by string) (inspect.Resent, error)
		MarkLetters(group string, m *api.MarkLetters) error
		PlanReset(broker, group, topic string, queue int32, millis, offset int64) ([]api.ResetPlace, error)
		Reset(group string, to api.ResetTo) (*api.ResetPlace, error)
		CloneOffsets(from, to, topic string) ([]string, error)
		Cancel(topic, handle string) (api.Cancelled, error)
		Decide(d *api.DecideTransaction) error
		ConsumeDirectly(id string, v *api.VerifyMessage) ([]byte, error)
		RunningInfo(a *api.AskRunning) ([]byte, error)
		ParseMetadata(file []byte) (api.ParsedDefinitions, error)
		Send(topic string, m *api.SendMessage) (api.SentMessage, error)
	}
	PlainControls interface {
		Sync() []uint64
		RateLimit(group string) *inspect.RateLimitState
		Record(code, topic, group string, fields ...any)
		Unblock(group, by string, r *api.UnblockQueue) (inspect.Unblock, error) // its handler hides the keys
	}
	PlainReports interface {
		Keep(r *groups.Report) (string, error)
		Delete(group, id string) error
	}

	// PlainBroker and PlainDefiner return no keys or bodies, but need restricting.
	PlainBroker interface {
		InspectNode() inspect.Node
		InspectTopics() []inspect.Topic
		InspectTopic(name string) (inspect.Topic, bool)
		InspectLite(parent, name string) []inspect.Queue
		InspectClients() []inspect.Client
		InspectClient(id, addr string) (inspect.ClientDetail, bool)
	}
	PlainDefiner interface {
		Definitions(withDefaults bool, only ...string) (api.Definitions, error)
		StoredTopic(name string) (map[string]string, error)
		StoredGroup(name string) (map[string]string, error)
		PlanApply(r *api.ApplyDefinitions) ([]Step, error)
		PlanDelete(r *api.DeleteDefinitions) ([]Step, error)
	}
)
