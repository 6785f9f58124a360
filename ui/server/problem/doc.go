// Package problem has the errors that the API returns. Each has a cause and a next step.
package problem
