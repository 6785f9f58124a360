// Package security implements "contrail user", "team", "token", "masking" and "audit", which control who may do and see
// what, and show who did it.
package security
