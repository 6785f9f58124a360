// Package audited builds the audit record of a request, and writes it when the response has been sent (ADR 21).
package audited
