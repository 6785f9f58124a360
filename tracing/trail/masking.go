package trail

import "context"

type maskedKeysKey struct{}

// HideKeys returns a context in which queries behave as if the messages of some topics had no keys: no result has those
// keys, and no search finds them. That includes the topics' scheduled copies, retries, dead letters and rejected sends,
// and all client trace messages.
func HideKeys(ctx context.Context, topics []string) context.Context {
	return context.WithValue(ctx, maskedKeysKey{}, topics)
}

// HiddenKeysOf returns the topics whose keys are hidden in a context.
func HiddenKeysOf(ctx context.Context) []string {
	topics, _ := ctx.Value(maskedKeysKey{}).([]string)
	return topics
}
