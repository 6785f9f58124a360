package inspect

import "fmt"

// Broadcasts reports whether each of the group's consumers receives every message. They then keep their own offsets, so
// the broker knows neither their progress nor their backlog.
func (g *Group) Broadcasts() bool { return g.Model == "BROADCASTING" }

// CheckRetryReader returns an error if the group's consumers would not receive a message from its retry topic, which is
// how resent dead letters and replays are delivered.
func (g *Group) CheckRetryReader() error {
	switch {
	case g.Broadcasts():
		return fmt.Errorf("consumer group %s broadcasts, so its consumers do not read the retry topic that resends and replays use", g.Name)
	case g.IgnoresRetries:
		return fmt.Errorf("consumer group %s has pull consumers, such as DefaultLitePullConsumer, which do not read the retry topic that resends and replays use: reset its offsets instead", g.Name)
	}
	return nil
}

// What decides whether a consumer handles the messages of a FIFO topic in order.
const (
	OrderedBySetting  = "setting"  // a gRPC consumer follows the group's setting
	OrderedByListener = "listener" // a remoting push consumer needs an orderly listener, which locks its queues
	OrderedByCode     = "code"     // the application fetches the messages itself, so the broker cannot tell
)

// OrderedBy returns what decides whether the consumer keeps the order.
func (m *Member) OrderedBy() string {
	switch {
	case m.Protocol == "grpc":
		return OrderedBySetting
	case m.ConsumeType == "CONSUME_ACTIVELY" || m.ConsumeType == "CONSUME_POP":
		return OrderedByCode
	}
	return OrderedByListener
}
