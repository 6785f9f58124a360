// Package migrate tests contrail migrate against real Apache RocketMQ servers and Java applications. Run it with
// `make migrate`, which gives it a network namespace, because Apache's servers listen on all interfaces.
package migrate
