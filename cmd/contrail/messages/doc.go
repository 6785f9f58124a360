// Package messages implements "contrail produce" and "contrail consume". Its only goroutine reads standard input.
package messages
