package registry

// The object of kind KindMigration and name MigrationName exists while the cluster shares its clients with an Apache
// RocketMQ cluster.
const (
	KindMigration = "migration"
	MigrationName = "apache"
)

// Migrating reports whether the cluster has joined the name servers of an Apache RocketMQ cluster.
func (s *State) Migrating() bool {
	_, ok := s.Get(KindMigration, MigrationName)
	return ok
}
