// Package drop lists the reasons for which a broadcast machine discards input from a peer.
package drop

// Reason says why something that a peer has sent was not used.
type Reason uint8

// The reasons, which the table of names explains.
const (
	UnknownOrigin Reason = iota
	OtherEpoch
	Size
	Window
	Content
	Queries
	Answer
	Pull
	Baseline
	end
)

var names = [...]string{
	UnknownOrigin: "event_unknown_origin", // the origin's record is not here
	OtherEpoch:    "event_other_life",     // of another epoch than that in the origin's record
	Size:          "event_size",           // larger than this node accepts, or chunks that contradict each other
	Window:        "event_window",         // too far ahead, or no room for one more unfinished broadcast
	Content:       "event_content",        // chunks that make no valid content
	Queries:       "event_queries",        // a query that can no longer be answered, since too many came after it
	Answer:        "event_answer",         // to no query of this node, or more than it accepts
	Pull:          "event_pull",           // a peer asked for more than it is given at once
	Baseline:      "event_baseline",       // from a node at which this one does not join
}

// String returns the label of a reason in the metrics.
func (r Reason) String() string { return names[r] }

// Counts has the number of drops for each [Reason].
type Counts [end]uint64
