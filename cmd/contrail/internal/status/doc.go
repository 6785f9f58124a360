// Package status is the text of `cluster status`: what nodes and broker groups do, as far as those that answer know.
//
// A member that knows no leader may be cut off from the one that there is. So the other members are asked before a
// broker group is said to have none.
package status
