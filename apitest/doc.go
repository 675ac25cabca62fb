// Package apitest has the tests and benchmarks of package hearsay that use only its exported API.
// Most run nodes on a network in memory, in virtual time (network_test.go). The others use sockets
// on loopback (sockets_test.go).
package apitest
