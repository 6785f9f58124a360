// Package teams wraps the sources so that a team user sees and changes only its own topics and groups (ADR 20).
package teams
