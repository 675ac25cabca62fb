package hearsay

import "context"

// AwaitInput lets a node whose process is throttled handle the datagrams that have reached its host. Writers do not wait for
// such a member, so a fact that was just confirmed elsewhere may still be in its socket. Call it before a read that should see that fact.
//
// It returns at once unless the node has lately stalled, and after a second at most. It does not wait for values that
// are too large for a datagram, and does nothing on other systems than Linux.
func (n *Node) AwaitInput(ctx context.Context) { n.driver.AwaitInput(ctx) }
