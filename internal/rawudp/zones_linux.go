//go:build !386 && !s390x

package rawudp

import (
	"net"
	"strconv"
	"time"
)

// zonesAge is for how long the name of an interface is cached, as in package net. Interfaces can be renamed,
// but a lookup lists all of them, which is too slow for each datagram.
const zonesAge = time.Minute

// zones caches the names of the interfaces on which datagrams from link-local addresses arrive.
type zones struct {
	names   map[uint32]string
	expires time.Time
}

// name returns the IPv6 zone for the index of an interface. Index 0 has no zone.
func (z *zones) name(index uint32) string {
	if index == 0 {
		return ""
	}
	if now := time.Now(); now.After(z.expires) {
		z.names, z.expires = make(map[uint32]string), now.Add(zonesAge)
	}
	name, known := z.names[index]
	if !known {
		name = strconv.FormatUint(uint64(index), 10) // a number is a valid zone, too
		if link, err := net.InterfaceByIndex(int(index)); err == nil {
			name = link.Name
		}
		z.names[index] = name
	}
	return name
}
