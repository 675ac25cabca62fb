package sim

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/missed"
)

// subscriptions has the handlers of messages that [Lab.OnStart] has added to a node with a disk. They continue from one
// run to the next, by the rules of package missed.
type subscriptions struct {
	areOpen    bool // handlers that are added now belong to them
	hasCrashed bool // the last run has, and left no position
	hasJoined  bool
	areHeld    bool // nothing is handled yet; see missed.Hold
	all        []*subscription

	position    []byte // of the last loss report
	positionEnd time.Duration
}

// subscription is one of these handlers.
type subscription struct {
	missed.Backlog
	handle    func(Message)
	covered   int           // how many of the first messages were waiting at its last report
	pausedEnd time.Duration // see missed.Pause
}

// openSubscriptions begins the time in which OnStart runs for a new node.
func (n *Node) openSubscriptions(hasCrashed bool) {
	n.subscriptions = subscriptions{areOpen: n.lab.cluster.opts.KeepDisk, hasCrashed: hasCrashed, hasJoined: n.lab.Len() == 1}
}

// subscribe adds a handler to the subscriptions, and returns the function that queues a message for it.
func (n *Node) subscribe(wants func(*Message) bool, handle func(Message)) func(*Message) {
	ss, s := &n.subscriptions, &subscription{Backlog: missed.Backlog{Wants: wants}, handle: handle}
	ss.all = append(ss.all, s)
	if ss.hasCrashed {
		if len(ss.all) == 1 && !ss.hasJoined {
			ss.areHeld = true
			n.After(missed.Hold, n.release)
		}
		n.queue(s, Message{Missed: 1, Time: n.wall()})
	}
	return func(m *Message) { n.queue(s, *m) }
}

func (n *Node) queue(s *subscription, m Message) {
	if s.Wants(&m) {
		s.Messages = append(s.Messages, m)
		if !n.subscriptions.areHeld {
			n.call(func() { n.handleNext(s) })
		}
	}
}

// release lets the handlers run.
func (n *Node) release() {
	if !n.subscriptions.areHeld {
		return
	}
	n.subscriptions.areHeld = false
	for _, s := range n.subscriptions.all {
		for range s.Messages {
			n.call(func() { n.handleNext(s) })
		}
	}
}

// onJoinDone delivers the marker for a crash, or repeats it if the handlers have had it before the join.
func (n *Node) onJoinDone() {
	ss := &n.subscriptions
	if ss.hasCrashed && !ss.hasJoined && !ss.areHeld {
		for _, s := range ss.all {
			n.queue(s, Message{Missed: 1, Time: n.wall()})
		}
	}
	ss.hasJoined = true
	n.release()
}

// handleNext calls a handler with its next message. If that is a loss report, it saves the position first.
func (n *Node) handleNext(s *subscription) {
	m, now := s.Messages[0], n.lab.Now()
	s.Messages = s.Messages[1:]
	s.covered = max(s.covered-1, 0)
	if m.Missed > 0 && now >= s.pausedEnd {
		s.pausedEnd = now + missed.Pause
		s.Covered, s.covered = missed.TopsOf(n.machine), len(s.Messages)
		if !n.lab.cluster.nodes[n.index].hung {
			n.subscriptions.position, n.subscriptions.positionEnd = n.position(true), now+missed.Kept
		}
	}
	s.handle(m)
}

// position is [missed.Position] for this node.
func (n *Node) position(mayRepeat bool) []byte {
	var backlogs []missed.Backlog
	for _, s := range n.subscriptions.all {
		b := s.Backlog
		earlier := slices.DeleteFunc(slices.Clone(b.Messages[:s.covered]), func(m Message) bool { return m.Missed > 0 })
		b.Messages = append(earlier, b.Messages[s.covered:]...)
		backlogs = append(backlogs, b)
	}
	return missed.Position(n.machine, backlogs, mayRepeat)
}

// savePosition is the part of a clean stop that saves which messages the program has received.
func (n *Node) savePosition() {
	host := n.lab.cluster.nodes[n.index]
	if !n.lab.cluster.opts.KeepDisk || host.hung {
		return
	}
	n.subscriptions.position = nil
	host.heard = n.position(false)
	host.unclean = host.heard == nil && slices.ContainsFunc(n.subscriptions.all, func(s *subscription) bool {
		return slices.ContainsFunc(s.Messages, func(m Message) bool { return m.OriginID.IsZero() })
	})
}

// leavePosition is the part of a crash that leaves the position of a recent loss report on the disk.
func (n *Node) leavePosition() {
	if ss := &n.subscriptions; ss.position != nil && n.lab.Now() < ss.positionEnd {
		host := n.lab.cluster.nodes[n.index]
		host.heard, host.unclean = ss.position, false
	}
}
