// Package route sends a payload over whichever lane works to a peer.
package route
