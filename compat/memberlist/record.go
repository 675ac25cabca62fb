package memberlist

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"slices"
)

// recordKey is the metadata under which each node publishes its record: its name, versions
// and the metadata of its delegate.
//
//	+---------+----------+-------------+------+------+
//	| format  | versions | name length | name | meta |
//	| 1       | 6        | 1 to 10     | ...  | ...  |
//	+---------+----------+-------------+------+------+
const recordKey = "memberlist"

// legacyKey is the metadata that says whether a node also speaks memberlist's protocol.
const (
	legacyKey = "memberlist/legacy"
	legacyOn  = "on"
	legacyOff = "off"
)

// baseKey is the metadata that orders what a node says by the two protocols. It has an incarnation in memberlist's:
// the record is at least as new as that claim. A node with this key copies the records of others to its half of
// memberlist's protocol.
const baseKey = "memberlist/base"

func encodeBase(incarnation uint32) []byte { return binary.AppendUvarint(nil, uint64(incarnation)) }

// decodeBase returns 0 if there is none.
func decodeBase(b []byte) uint32 {
	incarnation, _ := binary.Uvarint(b)
	return uint32(incarnation)
}

const (
	recordFormat = 1
	versionsSize = 6
)

var errRecord = errors.New("record: unknown format")

func encodeRecord(n *Node) []byte {
	b := []byte{recordFormat, n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur}
	b = binary.AppendUvarint(b, uint64(len(n.Name)))
	b = append(b, n.Name...)
	return append(b, n.Meta...)
}

func decodeRecord(b []byte) (*Node, error) {
	if len(b) < 1+versionsSize || b[0] != recordFormat {
		return nil, errRecord
	}
	v, rest := b[1:], b[1+versionsSize:]
	size, n := binary.Uvarint(rest)
	if n <= 0 || size > uint64(len(rest)-n) {
		return nil, errRecord
	}
	rest = rest[n:]
	return &Node{
		Name: string(rest[:size]), Meta: slices.Clone(rest[size:]),
		PMin: v[0], PMax: v[1], PCur: v[2], DMin: v[3], DMax: v[4], DCur: v[5],
	}, nil
}

// locate sets the address of a node.
func (n *Node) locate(addr netip.AddrPort) { n.Addr, n.Port = addr.Addr().AsSlice(), addr.Port() }

func (n *Node) addrPort() netip.AddrPort {
	ip, _ := netip.AddrFromSlice(n.Addr)
	return netip.AddrPortFrom(ip.Unmap(), n.Port)
}

// unmapped returns an IPv4 address in its form of 4 bytes.
func unmapped(addr netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
}

// sameAddress reports whether two nodes are reached at the same address.
func (n *Node) sameAddress(o *Node) bool { return n.Addr.Equal(o.Addr) && n.Port == o.Port }

// equal reports whether two nodes say the same of themselves.
func (n *Node) equal(o *Node) bool {
	return n.sameAddress(o) && string(encodeRecord(n)) == string(encodeRecord(o))
}
