// Package problem has the errors that the API returns. Each says what happened and what to do next.
package problem
