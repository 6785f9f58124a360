// Package scripts tests the shell scripts in this directory, which run the stages of the test tiers.
package scripts
