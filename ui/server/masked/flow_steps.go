package masked

import (
	"context"
	"slices"

	"github.com/contrailmq/contrail/tracing/trail"
)

// HidesStep reports whether the user may not see the values that a flow follows in a topic. fields are its business IDs, if any.
func HidesStep(ctx context.Context, topic string, fields []string) bool {
	mask := MaskOf(ctx)
	hidesField := slices.ContainsFunc(fields, func(field string) bool { return field != trail.KeyField && mask.HidesID(topic, field, false) })
	return !CanRead(ctx, topic) || mask.HidesKeys(topic) || hidesField
}
