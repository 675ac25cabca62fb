package sim

import (
	"fmt"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

type (
	// Explanation says why a node lists a member as alive, suspect, dead or left.
	//
	//	type Explanation struct {
	//		Member Member
	//		// Reach is how the last probe of the member ended.
	//		Reach Reach
	//		// Steps are what the node found out about the member, oldest first. There are none if the
	//		// member was never in doubt.
	//		Steps []Step
	//		// Dropped is how many older steps are no longer kept.
	//		Dropped int
	//	}
	Explanation = view.Explanation
	// Step is one thing that was found out or said about a member. Fields that have no
	// meaning for its kind are zero.
	//
	//	type Step struct {
	//		// Time is when this node noticed the step, by the clock of its host. A step that came
	//		// several times in a row is listed once: Times is how often it came, Time the first time,
	//		// and Last the last.
	//		Time, Last time.Time
	//		Times      int
	//		// Kind says what happened, such as "probe-failed" or "member-accused". The set
	//		// may grow.
	//		Kind string
	//		// Text describes the step. It continues a sentence that begins with the name of the member.
	//		Text string
	//		// By is the member that said so or that helped, and ByName its name, if that is known.
	//		By     member.NodeID
	//		ByName string
	//		// Path is how the member was reached, or how the news came: "direct", "repeated", "helper",
	//		// "stream", "witness", "gossip", or empty.
	//		Path string
	//		// Count and Total depend on the kind. For "probe-failed", Total helpers were asked, and
	//		// Count of them answered that they could not reach the member either. For "member-accused",
	//		// Count members accuse it, of Total that are needed to declare it dead.
	//		Count, Total int
	//		Elapsed      time.Duration
	//		// Reason is one word. Context names the requests that failed, as an application has reported
	//		// them.
	//		Reason, Context string
	//		// Epoch and Incarnation are those of the claim about the member after the step.
	//		Epoch, Incarnation uint64
	//	}
	Step = view.Step
	// Reach is how the last probe of a member ended. The zero value means that it was never probed.
	//
	//	type Reach struct {
	//		Time time.Time
	//		// Path is how the answer came: "direct", "repeated", "helper" or "stream"; empty if there
	//		// was none.
	//		Path string
	//		RTT  time.Duration // of the answer; through a helper it covers both hops
	//	}
	Reach = view.Reach
)

// Outcome is the result of requests that an application has sent to a member.
//
//	// String returns the outcome in one word, "none" for 0.
//	func (o Outcome) String() string
type Outcome = view.Outcome

// The outcomes.
const (
	OK      = view.OK
	Slow    = view.Slow
	Failing = view.Failing
)

// Report tells the node how a request of its application to a member went, like Report of the root
// package. It does nothing if the node is frozen or has ended.
func (n *Node) Report(peer member.NodeID, outcome Outcome, context string) {
	if n.usable() == nil {
		n.lab.cluster.Step(n.index, &core.Report{Peer: peer, Outcome: outcome, Context: context})
	}
}

// Reach returns how this node's last probe of each member ended. Members that have left are
// missing.
func (n *Node) Reach() map[member.NodeID]Reach { return n.lens().Reach(&n.journal) }

// Explain returns the observations that led to the state of a member, by name or ID, in the view of
// this node. The error is [ErrUnknownMember].
func (n *Node) Explain(nameOrID string) (Explanation, error) {
	m, known := Member{}, false
	if id, err := member.ParseNodeID(nameOrID); err == nil {
		m, known = n.LookupID(id)
	}
	if !known {
		m, known = n.Lookup(nameOrID)
	}
	if !known {
		return Explanation{}, fmt.Errorf("explain %q: %w", nameOrID, ErrUnknownMember)
	}
	x, _ := n.lens().Explain(&n.journal, m.ID)
	return x, nil
}
