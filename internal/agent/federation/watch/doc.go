// Package watch keeps responses of other datacenters current. It is a state machine without I/O: it is
// told the time, and its driver makes the calls. docs/internals/design.md has the design.
//
// A [Table] runs in each agent, and once more in each gateway. Its readers are clients or agents. Its
// calls go to the next stage, which is a gateway. Each distinct read has one [Watch]:
//
//	idle ──reader──► queued ──room──► loading ──answer──► following ◄─┐ a change, or the end of its wait
//	                  ▲  ▲               │                  │ │ └──────┘
//	                  │  └──── error ────┘                  │ │
//	                  ├──────────────── error ──────────────┘ │ the endpoint does not block
//	                  └──────── a pause ──── resting ◄────────┘
//
// Invariant: the age of a response counts from a time at which it was the datacenter's answer. That is
// when a call was sent that returned it, or a later [Path].Proof of the path that its blocking query is on.
//
// request.go has what travels between stages, table.go the inputs, watch.go the states, age.go the age,
// and room.go the limits.
package watch
