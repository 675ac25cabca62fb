// Package clients holds no code: its tests run programs that were written for Consul,
// unmodified, against a cluster of hearsay agents. It is a module of its own, so that these programs
// raise no version in the build list of hearsay.
package clients
