// Package connections gives a program byte streams to other members, as a [net.Listener] and a [net.Conn].
//
// Each connection is a stream of the node's transport, with the handshake of package seal and then one greeting in each
// direction (greeting.go). From then on the program's goroutines read and write the stream themselves, and nothing passes
// through the node's loop.
//
// A connection rests on three things, and the [Table] ends it when one of them no longer holds:
//
//   - The node lists the peer as a live member, in the epoch of its greeting.
//   - The node has not expelled the peer.
//   - The peer has proven a key that is still in the ring (keys.go).
//
// The side that accepts limits the connections of each name, so a program that exhausts one name leaves the others
// usable. The side that dials only paces its handshakes (turns.go). The streams of the protocol have limits of their own,
// which a connection counts against only during its handshake.
package connections
