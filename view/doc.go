// Package view has the types through which a program sees its cluster. The main types are:
//
//   - [Facts], the replicated KV store. Besides plain values, it holds three types that merge concurrent
//     updates: [Counter], [Set] and [Register]. [Terms] give a value a TTL or a lease.
//   - [Member], an entry of the member list.
//   - [Event], a change of a member or of its metadata.
//   - [Message], a one-time message from a member. [Query] and [Answer] are a request and its replies.
//
// You rarely need to import this package, because the root package and package sim have aliases for its types:
// hearsay.Member is view.Member. Real and simulated nodes return the same types, so code that is written for a
// real node also works in the simulator. The root package has a glossary of terms such as fact, epoch and dot.
//
// [Lens], [Guard] and [Journal] are not for applications. The node and the simulator use them to drive a
// core.Machine.
package view
