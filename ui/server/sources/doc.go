// Package sources declares the interfaces through which the API's handlers read and change a cluster, and its users. Package backend implements it.
package sources
