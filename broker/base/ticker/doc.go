// Package ticker aligns periodic work to wall-clock multiples of its period. Timers then fire
// together, so an idle process wakes up less often, as do nodes that exchange periodic messages. By
// contrast, each time.Ticker has its own phase and causes its own wakeups. A change to the system
// clock shifts the next tick by less than one period.
package ticker
