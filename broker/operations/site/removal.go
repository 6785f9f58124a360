package site

import "github.com/contrailmq/contrail/broker/observe/inspect"

// ObstaclesTo implements inspect.Feature. The other site would keep a removed broker group, and a switch needs the freeze that a
// removal uses. a is nil without site settings.
func (a *Agent) ObstaclesTo(*inspect.Removal) []inspect.Obstacle {
	if a == nil {
		return nil
	}
	return []inspect.Obstacle{inspect.NewObstacle(inspect.Blocks, "has-standby")}
}
