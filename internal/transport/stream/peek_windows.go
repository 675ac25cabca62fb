package stream

import "net"

// watch returns a function that always reports false. On Windows the check would need a goroutine
// that waits in Read. Without it, the first batch after a peer's restart is lost.
func watch(net.Conn) (closedByPeer func() bool) { return func() bool { return false } }
