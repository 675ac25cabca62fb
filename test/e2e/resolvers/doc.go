// Package resolvers tests the recipes in docs/dns.md and the HAProxy example with the real programs and a large service.
//
// Each test runs in a network namespace without a route to the outside, so the recipes work with their default
// ports. The command ".ci/run resolvers" installs the programs and runs the tests, which need root.
package resolvers
