// Package sources declares what the API's handlers can read and change, and who its users are. Package backend implements it.
package sources
