package congestion

// Room says which calls of Broadcast a node has room for.
type Room uint8

// The kinds of room.
const (
	ForAll    Room = iota // a message is sent at once
	ForUrgent             // it would wait a little in the node, which is better than to miss a deadline
	ForNone
)
