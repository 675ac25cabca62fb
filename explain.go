package hearsay

import (
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/node/driver"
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

// Explain returns why this node lists a member as alive, suspect, dead or left: who could not
// reach it, who confirmed that, on which paths it answered all the same, and how it denied the
// suspicion. The member is given by name or ID. The last 32 steps of each member are kept. The
// error is [ErrUnknownMember]. Explain works after Close.
func (n *Node) Explain(nameOrID string) (Explanation, error) {
	var x Explanation
	id, known := n.find(nameOrID)
	if known {
		driverOf(n).Read(func(l *driver.Loop) { x, known = l.Lens.Explain(&l.Journal, id) })
	}
	if !known {
		return x, fmt.Errorf("explain %q: %w", nameOrID, ErrUnknownMember)
	}
	return x, nil
}

// Reach is for diagnostic tools, such as the agent's "hearsay reach".
// It returns how the last probe of each member by this node ended. A node probes one member
// in each probe period, so a result may be as many periods old as there are members. Members
// that have left, or were never probed, are missing.
func (n *Node) Reach() (all map[member.NodeID]Reach) {
	driverOf(n).Read(func(l *driver.Loop) { all = l.Lens.Reach(&l.Journal) })
	return all
}

// find returns the member with an ID or, if there is none, with a name.
func (n *Node) find(nameOrID string) (member.NodeID, bool) {
	if id, err := member.ParseNodeID(nameOrID); err == nil {
		if _, known := n.LookupID(id); known {
			return id, true
		}
	}
	m, known := n.Lookup(nameOrID)
	return m.ID, known
}
