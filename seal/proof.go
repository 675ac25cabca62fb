package seal

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/hearsay-gossip/hearsay/member"
)

// Roles in a proof. They keep an attacker from sending a node's own proof back to it.
const (
	roleClient = "client"
	roleServer = "server"
)

// proofSize and the layout of a proof:
//
//	1 version | 16 cluster id | 4 key id | 32 HMAC-SHA256
//
// The code covers role | cluster id | what TLS exported from the channel. So it is useless
// on any other channel, and to an attacker between the two nodes.
const (
	proofSize   = 1 + clusterIDSize + keyIDSize + sha256.Size
	proofFormat = 1
)

// proof shows that its writer holds a ring key.
type proof [proofSize]byte

func (k *ringKey) proof(cluster ClusterID, role string, channel []byte) proof {
	text := append(make([]byte, 0, proofSize), proofFormat)
	text = append(text, cluster[:]...)
	text = append(text, k.id[:]...)
	return proof(append(text, k.prove(cluster, role, channel)...))
}

func (k *ringKey) prove(cluster ClusterID, role string, channel []byte) []byte {
	mac := hmac.New(sha256.New, k.secret[:])
	mac.Write([]byte(role))
	mac.Write(cluster[:])
	mac.Write(channel)
	return mac.Sum(nil)
}

// withhold clears the code, so that the proof only names the cluster and the key.
func (p *proof) withhold() { clear(p[proofSize-sha256.Size:]) }

// withheld reports whether the other side has refused our proof, and names only its ring.
func (p *proof) withheld() bool {
	return [sha256.Size]byte(p[proofSize-sha256.Size:]) == [sha256.Size]byte{}
}

// key returns the ID of the key that the proof is about.
func (p *proof) key() KeyID { return KeyID(p[1+clusterIDSize:]) }

// readProof reads and checks the other side's proof, and returns it. The error is a
// [Reason] unless reading failed.
func readProof(from io.Reader, ring *Ring, role string, channel []byte) (p proof, err error) {
	if _, err := io.ReadFull(from, p[:]); err != nil {
		return p, err
	}
	if why := p.check(ring, role, channel); why != 0 {
		return p, why
	}
	return p, nil
}

// check returns the reason to refuse a proof, or 0.
func (p *proof) check(ring *Ring, role string, channel []byte) Reason {
	if p[0] != proofFormat {
		return BadVersion
	}
	if ClusterID(p[1:]) != ring.cluster {
		return WrongCluster
	}
	k := ring.find(p.key())
	if k == nil {
		return UnknownKey
	}
	if !hmac.Equal(p[proofSize-sha256.Size:], k.prove(ring.cluster, role, channel)) {
		return AuthFail
	}
	return 0
}

// helloMagic begins an insecure stream; its last digit is the format.
const helloMagic = "hsy1"

// helloProgram takes its place where a secure stream has alpnProgram.
const helloProgram = "hsc1"

// helloSize and the layout of a hello: 4 magic | 16 cluster id | 16 node id.
const helloSize = len(helloMagic) + clusterIDSize + member.NodeIDSize

func (s *Streams) sendHello(conn net.Conn, magic string) error {
	id, cluster := s.identity.ID(), s.ring.Load().cluster
	text := append(make([]byte, 0, helloSize), magic...)
	text = append(text, cluster[:]...)
	text = append(text, id[:]...)
	_, err := conn.Write(text)
	return err
}

func (s *Streams) readHello(conn net.Conn) (*Conn, error) {
	var text [helloSize]byte
	// Read only the magic first: a peer with another protocol may send less than a hello.
	if _, err := io.ReadFull(conn, text[:len(helloMagic)]); err != nil {
		return nil, err
	}
	magic := string(text[:len(helloMagic)])
	if magic != helloMagic && magic != helloProgram {
		return nil, BadMagic
	}
	if _, err := io.ReadFull(conn, text[len(helloMagic):]); err != nil {
		return nil, err
	}
	peer, cluster := member.NodeID(text[len(helloMagic)+clusterIDSize:]), ClusterID(text[len(helloMagic):])
	if cluster != s.ring.Load().cluster {
		return nil, fmt.Errorf("%w: %s", WrongCluster, cluster)
	}
	if peer.IsZero() {
		return nil, Malformed
	}
	return &Conn{Conn: conn, peer: peer, forProgram: magic == helloProgram}, nil
}

// commonKeys remembers which ring key to use in the proof for nodes that lack our primary key.
// During a rotation, two nodes may have different primary keys and still share a key.
type commonKeys struct {
	mu   sync.Mutex
	byID map[member.NodeID]KeyID
}

// commonMax is how many nodes are remembered. When there are more, all are forgotten, and the next
// stream to each of them may need a second attempt.
const commonMax = 1024

func (c *commonKeys) note(peer member.NodeID, key KeyID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil || len(c.byID) >= commonMax {
		c.byID = make(map[member.NodeID]KeyID)
	}
	c.byID[peer] = key
}

// with returns the ring key to use in the proof for a peer.
func (c *commonKeys) with(peer member.NodeID, ring *Ring) *ringKey {
	c.mu.Lock()
	defer c.mu.Unlock()
	if key, noted := c.byID[peer]; noted {
		if k := ring.find(key); k != nil {
			return k
		}
	}
	return ring.primary()
}

// forget forgets all nodes. It is called when the ring has changed.
func (c *commonKeys) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byID = nil
}
