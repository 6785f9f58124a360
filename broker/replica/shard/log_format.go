package shard

// LogRequires reports whether the log is known to have an entry that versions before format cannot apply.
func (s *Shard) LogRequires(format int) bool {
	floor := s.floor.Load()
	return floor != nil && (format <= DeletionFormat || format <= UnfinishedFormat && floor.KeepsRetries)
}

// UnfinishedFormat is the format version from which waiting retries outlive the retention, and a transaction's check may not count.
const UnfinishedFormat = 16

// heldBack reports whether the log must not get its first entry of a format version.
func (s *deleter) heldBack(format int) bool {
	return s.opts.HeldBack != nil && s.opts.HeldBack(format, s.role.Status().Members) != ""
}
