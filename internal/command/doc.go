// Package command has no code. The packages below it do the work of commands: demo is
// "hearsay demo", simcmd is "hearsay sim", benchcluster is "hearsay bench cluster", and tabular
// prints their figures.
//
// Only programs may import them: cmd/hearsay, the benchmarks and the equipment in internal/lab. They
// may import the root package, the agent and the simulator, but not internal/node.
package command
