// Package e2e tests clusters of real "hearsay agent" processes: on loopback, in
// network namespaces with cuts, loss and half failures, against bad input,
// kills and full disks. It has tests only, behind the build tag e2e:
//
//	go test -tags e2e -v ./test/e2e
//
// The tag large adds the tests that take minutes: fifty hosts, and Serf and
// Alertmanager on compat/memberlist.
//
// The program is built once for a run. Every process is ended by its pid when
// its test ends, and its log is printed if the test failed. The limits in the
// tests are those the protocol promises; what was measured is logged.
package e2e
