// Package incidents stages incidents with the official clients and checks the diagnosis that the console gives.
//
// Tests that depend on measured processing times do not call t.Parallel: on a saturated machine healthy consumers
// really are slow, and the diagnosis would rightly say so.
package incidents
