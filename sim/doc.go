// Package sim runs many nodes of the shipping protocol in virtual time, in one
// goroutine, over a modelled network: same seed, same run, to the last bit, on
// any machine.
//
// A [Lab] is for tests of applications. Its nodes have the methods of the library's, for members,
// metadata, events, messages and queries, and the test controls their time. A [Cluster], below it,
// holds N machines of package core. It delivers their packets with a given latency, loss and
// duplication, cuts links or lets them fail in part ([LinkFault]), lets nodes crash, restart and freeze,
// and computes a hash of everything that happens. Time passes only in [Cluster.Run] and similar
// methods. An hour of an idle cluster of a hundred nodes takes seconds.
//
// Not modelled are encryption (senders do not lie about who they are), processing time
// beyond [Network.Processing], and TCP beyond order, delay, and connections that break or hang.
package sim
