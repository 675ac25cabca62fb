// Package limit has the limits that the node, the agent and the commands all check.
package limit

// FactKey is the longest key of an application's fact in bytes, its prefix included. The core accepts
// longer ones, for the names of parts.
const FactKey = 512
