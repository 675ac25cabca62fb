package factread

import "context"

// AwaitInput lets a *hearsay.Node whose process is throttled handle what has reached its host. Writers do not wait for such a
// member, so a fact that was just confirmed elsewhere may still be in one of its sockets. It returns at once unless the node
// has lately stalled, and after a second at most. It does nothing for a simulated node, or on other systems than Linux.
// The root package sets it.
var AwaitInput func(ctx context.Context, node any)
