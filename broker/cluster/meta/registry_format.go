package meta

// TakesDeltas reports whether changes are stored as deltas. Otherwise all objects share one small setting, which is kept for
// those of operators.
func (r *Registry) TakesDeltas() bool { return r.Meta().heldBack() == "" }
