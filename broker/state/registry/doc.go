// Package registry holds the objects that operators edit while a cluster runs, such as alert rules and the owners of
// topics. Apart from [Info], it does not interpret an object's contents.
//
// A [State] is immutable, and may be shared between goroutines. Applying a [Change] copies only the paths to the edited
// objects. The meta group's leader turns a Change into a [Delta], and each replica's [Table] applies that completely or
// not at all (docs/adr/0019-store-editable-objects-by-key.md).
//
// team.go defines teams and their shares of limits. broker/protocol/access/teams.go grants them access, and ui/server/admin/teams.go
// changes them.
package registry
