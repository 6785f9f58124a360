// Package reconciliation has only tests. They run reconciliations, deadline rules and follow-ups against the real
// trail, from the simulator's logs and journals through package derive to ClickHouse. No lower directory may import
// all of those.
package reconciliation
