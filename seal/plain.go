package seal

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/hearsay-gossip/hearsay/member"
)

// plainOverhead is what an insecure packet adds:
//
//	1 kind | 16 cluster id | 16 sender | 8 epoch | 16 receiver | payload | 4 CRC32C
//
// where the receiver is zero towards a bare address, and the checksum covers
// all before it. The short form adds shortOverhead:
//
//	1 kind | 16 sender | payload | 4 CRC32C
//
// Its checksum goes on over the cluster ID and the receiver, so it fails at any other node.
const (
	shortHeaderSize = 1 + member.NodeIDSize
	shortOverhead   = shortHeaderSize + crc32.Size
	plainHeaderSize = 1 + clusterIDSize + 2*member.NodeIDSize + 8
	plainOverhead   = plainHeaderSize + crc32.Size
)

// castagnoli is CRC32C (RFC 3720): computed by instruction where there is one.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// wrap appends a plaintext packet.
func (b *Box) wrap(dst []byte, to member.NodeID, payload []byte) []byte {
	cluster, id := b.ring.Load().Cluster(), b.identity.ID()
	at := len(dst)
	if b.peers.has(to) {
		dst = append(dst, version<<4|kindShort)
		dst = append(dst, id[:]...)
		dst = append(dst, payload...)
		return binary.BigEndian.AppendUint32(dst, shortChecksum(dst[at:], cluster, to))
	}
	dst = append(dst, version<<4|kindPlain)
	dst = append(dst, cluster[:]...)
	dst = append(dst, id[:]...)
	dst = binary.BigEndian.AppendUint64(dst, b.epoch.Load())
	dst = append(dst, to[:]...)
	dst = append(dst, payload...)
	return binary.BigEndian.AppendUint32(dst, crc32.Checksum(dst[at:], castagnoli))
}

// unwrap is open without keys. The checksum catches damage, not malice.
func (b *Box) unwrap(dst, packet []byte) ([]byte, Peer, Reason) {
	if why := checkKind(packet); why != 0 {
		return nil, Peer{}, why
	}
	if packet[0]&0x0f == kindShort {
		return b.unwrapShort(dst, packet)
	}
	if packet[0]&0x0f != kindPlain {
		return nil, Peer{}, BadMagic
	}
	if len(packet) < plainOverhead {
		return nil, Peer{}, Malformed
	}
	body, sum := packet[:len(packet)-crc32.Size], packet[len(packet)-crc32.Size:]
	if crc32.Checksum(body, castagnoli) != binary.BigEndian.Uint32(sum) {
		return nil, Peer{}, Malformed
	}
	fields := body[1:]
	cluster, fields := ClusterID(fields), fields[clusterIDSize:]
	sender, fields := member.NodeID(fields), fields[member.NodeIDSize:]
	epoch, fields := binary.BigEndian.Uint64(fields), fields[8:]
	receiver, payload := member.NodeID(fields), fields[member.NodeIDSize:]
	self := b.identity.ID()
	switch {
	case cluster != b.ring.Load().Cluster():
		return nil, Peer{}, WrongCluster
	case !receiver.IsZero() && receiver != self, sender == self:
		return nil, Peer{}, WrongReceiver
	case sender.IsZero():
		return nil, Peer{}, Malformed
	}
	return append(dst, payload...)[len(dst):], Peer{ID: sender, Epoch: member.Epoch(epoch)}, 0
}

func (b *Box) unwrapShort(dst, packet []byte) ([]byte, Peer, Reason) {
	if len(packet) < shortOverhead {
		return nil, Peer{}, Malformed
	}
	body, sum := packet[:len(packet)-crc32.Size], packet[len(packet)-crc32.Size:]
	self, sender := b.identity.ID(), member.NodeID(body[1:])
	switch {
	case shortChecksum(body, b.ring.Load().Cluster(), self) != binary.BigEndian.Uint32(sum):
		return nil, Peer{}, WrongReceiver // a reused address is far more likely than damage that UDP lets through
	case sender.IsZero(), sender == self:
		return nil, Peer{}, Malformed
	}
	return append(dst, body[shortHeaderSize:]...)[len(dst):], Peer{ID: sender}, 0
}

// shortChecksum adds the IDs byte by byte, since crc32.Update would move them to the heap.
func shortChecksum(body []byte, cluster ClusterID, receiver member.NodeID) uint32 {
	sum := ^crc32.Checksum(body, castagnoli)
	for _, id := range [][]byte{cluster[:], receiver[:]} {
		for _, b := range id {
			sum = castagnoli[byte(sum)^b] ^ sum>>8
		}
	}
	return ^sum
}
