// Package simulation runs the three replicas of a broker group, with the real log, raft and shard
// code, on simulated disks, networks and clocks. A run uses one thread of control and one seed, and the
// same seed reproduces it exactly.
//
// A run's state is called the world. It advances by events in simulated time, such as a tick, a
// message arrival, a finished sync, a client request or a fault. The truth is the reference copy of
// the log: the first replica to apply an entry defines it, and all others must match. A machine is
// the workload and checker for one feature, such as transactions. Its checker builds a simple model
// from the log, and compares the replicas' state and the clients' responses with it. The first
// violation ends the run.
//
// Every run checks that acknowledged messages survive, that no message is invented or duplicated without a
// retry, that offsets are dense and ordered, that offset commits are linearizable, that each term has one
// leader, and that service resumes after the faults end. See DESIGN.md for the rest.
//
// With FocusSites, a run instead has two sites, which exchange their roles through the real code of package site. It checks that
// each acknowledged message reaches every group or is listed as lost.
//
// With FocusCluster, a run has several broker groups, whose servers run the real planner and executor of changes to a cluster. It
// checks that a removal loses only the messages that it has listed, and that a restore has everything that existed at its time.
//
// Raft draws its election timeouts from crypto/rand.Reader, which Run replaces. A process can
// therefore execute only one run at a time.
package simulation
