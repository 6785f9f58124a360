// Package upgrade tests rolling upgrades, downgrades and address changes of a cluster under load. `make upgrade` builds
// an older release, names it in CONTRAIL_OLD and runs these tests. The upgrade from the last release is also part of
// `make integration`.
package upgrade
