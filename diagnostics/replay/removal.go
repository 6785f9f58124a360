package replay

import (
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Feature returns the replays as an inspect.Feature. One that is in progress reads its messages from the broker groups that stored
// them. Only the trail knows which those are, so the cost is unknown for every broker group that has messages of its topics.
func Feature(current func() *registry.State) inspect.Feature {
	return inspect.FeatureFunc(func(r *inspect.Removal) (all []inspect.Obstacle) {
		for _, j := range Jobs(current()) {
			if j.Active() && j.mayRead(r.Stored) {
				all = append(all, inspect.NewObstacle(inspect.MayDiscard, "replay-running", "replay", j.ID, "consumerGroup", j.Group))
			}
		}
		return all
	})
}

func (j *Job) mayRead(stored map[string]int64) bool {
	for topic := range stored {
		if owner, ofGroup := message.OwnerOf(topic); ofGroup && owner == j.Group || len(j.Topics) == 0 || slices.Contains(j.Topics, topic) {
			return true
		}
	}
	return false
}
