// Package fromlog reads single messages from the broker's log, for when the trail lacks them or a body is needed.
package fromlog
