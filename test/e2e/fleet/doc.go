// Package fleet measures one agent, as a process, among thousands of hosts with services, varying
// outputs of checks, and the dead of three days. It needs Linux.
//
//	go test ./test/e2e/fleet -run '^$' -bench 'Fleet/^1000$' -benchtime 1x
//
// The other hosts are stand-ins in the process of the test; standins_linux_test.go says what they leave out.
package fleet
