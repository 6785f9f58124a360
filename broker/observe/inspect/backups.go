package inspect

// Backups holds the backup results that a node knows about. Backups are made by a short-lived
// command, which reports its result to every reachable node. Nodes can therefore disagree, and the
// newer time wins.
type Backups struct {
	Succeeded int64  `json:"succeeded"` // start of the last successful backup, Unix ms; 0 if none
	Failed    int64  `json:"failed"`    // start of the last failed backup, Unix ms; 0 if none
	Why       string `json:"why"`       // error of the last failed backup
}

// Newest merges the results known to two nodes.
func (b Backups) Newest(o Backups) Backups {
	b.Succeeded = max(b.Succeeded, o.Succeeded)
	if o.Failed > b.Failed {
		b.Failed, b.Why = o.Failed, o.Why
	}
	return b
}

// LastFailed reports whether the latest backup failed after an earlier one had succeeded.
func (b Backups) LastFailed() bool { return b.Succeeded > 0 && b.Failed > b.Succeeded }

// ObstaclesTo implements Feature. A removed broker group cannot be backed up, so a restore to the time before its removal would
// lack the messages that the last backup does not have. A cluster that makes no backups has promised nothing.
func (b Backups) ObstaclesTo(r *Removal) []Obstacle {
	for _, stored := range r.Stored {
		if b.Succeeded > 0 && stored >= b.Succeeded {
			return []Obstacle{NewObstacle(Discards, "not-backed-up", "since", b.Succeeded*1000)}
		}
	}
	return nil
}
