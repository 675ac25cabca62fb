package sim

// event is something that will happen.
type event struct {
	kind    eventKind
	queued  bool // the delivery has already waited in the queue of a slow node
	refused bool // the host has refused the stream
	node    int32
	from    int32
	arg     uint64 // node.life when the event was scheduled, or an index into Cluster.calls or Cluster.processors
	data    *delivery
}

type eventKind uint8

const (
	eventWake eventKind = iota + 1
	eventDeliver
	eventBroken   // a stream could not be opened or kept
	eventRedial   // a request for a connection, which was repeated or delayed, reaches a host whose node was down
	eventProgress // a slow frame has advanced
	eventCall
	eventShare // a round of [Cluster.share]
	eventTurn  // a node gets its turn on shared processors
)
