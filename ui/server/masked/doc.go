// Package masked wraps the sources so that they apply the masking rules, and hides the contents that a user may not read (ADR 23).
package masked
