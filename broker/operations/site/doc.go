// Package site keeps a standby cluster in step with its primary, and exchanges their roles (ADR 32).
//
// Each node has an [Agent], which polls every other node of both sites for a [Report]. On the standby it also copies
// each broker group's log. A node learns of a [Promotion] from any report, saves it, and restarts its components in the
// role that follows from it, so an Agent's role and epoch never change.
//
// An [Operator] runs in a command. It keeps no state of its own, so an interrupted procedure is resumed by repeating it.
package site
