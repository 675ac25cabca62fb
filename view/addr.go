package view

import "github.com/hearsay-gossip/hearsay/member"

// Addr is one end of a connection between members. It implements net.Addr.
type Addr struct {
	ID       member.NodeID // of the member
	Name     string        // of the member
	Listener string        // the name that was dialed; it is the same at both ends
}

// Network returns "hearsay".
func (Addr) Network() string { return "hearsay" }

// String returns the names of the member and the listener in the form of a host and a port, such as "web-1:api".
func (a Addr) String() string { return a.Name + ":" + a.Listener }
