// Package migrate tests contrail migrate against real Apache RocketMQ servers and Java applications. Run it with
// `make migrate-short` or `make migrate`, which give it a network namespace, because Apache's servers listen on all interfaces.
package migrate
