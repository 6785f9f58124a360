// Package policy defines the alert rules, receivers and silences that users create while a cluster runs.
//
// They are stored in the cluster's registry, and [Load] turns its state into a [Policy] that the alert engine applies
// at its next evaluation. Each type has a Normalize method, which validates it and brings it into the form that is
// stored. The package does no I/O.
package policy
