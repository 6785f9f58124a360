// Package status renders the output of "contrail cluster status".
//
// A replica that knows no leader may simply be partitioned from it. The other replicas are
// therefore queried before a broker group is reported as leaderless.
package status
