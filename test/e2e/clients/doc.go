// Package clients holds no code: its tests run programs that were written for Consul,
// unmodified, against a cluster of hearsay agents. It is a module of its own, so that these programs
// raise no version in the build list of hearsay.
//
// The tests kill, pause and restart agents on loopback while Consul's Go client, Prometheus, consul-template, HAProxy
// and dig watch. They do not run Fabio or Traefik, but send the same requests. ".ci/run clients" installs the programs
// and runs the tests. They need root, because Prometheus sends DNS queries only to port 53.
//
// Tests that compare with Consul use the binary in $CONSUL, or install Consul from conda-forge. The tests with OpenTofu
// need the flag -terraform, which ".ci/run consul" passes.
package clients
