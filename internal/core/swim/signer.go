package swim

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// signer signs the record of this node, and verifies those of others.
type signer struct {
	cfg     *Config
	table   *table
	send    *sender
	scratch []byte // signed bytes of a record
}

// sign returns the record of this node with a claim.
func (s *signer) sign(c member.Claim) wire.SignedRecord {
	rec := wire.Record{
		ID: s.cfg.ID, PublicKey: s.cfg.PublicKey, Protocol: wire.ProtocolVersion,
		Claim: c, Name: s.cfg.Name, Addrs: s.cfg.Addrs, Anchor: s.cfg.Anchor,
	}
	rec.Signature = s.cfg.Keys.Sign(rec.AppendSigned(s.prefix()))
	return wire.SignedRecord(rec.AppendBody(nil))
}

// publish signs and spreads the record of this node with a claim.
func (s *signer) publish(c member.Claim) {
	s.table.set(s.table.self, s.sign(c), c.State)
	s.send.spreadRecord(s.table.self)
}

// raise moves this node to the next incarnation, and publishes its record.
func (s *signer) raise() { s.publish(s.next()) }

// next returns the claim of this node in the next incarnation. After the last one comes the
// next epoch.
func (s *signer) next() member.Claim {
	c := s.table.self.claim()
	if c.Incarnation++; c.Incarnation == 0 {
		c.Epoch++
	}
	return c
}

// prefix returns the scratch buffer holding what goes before the signed
// part of a record: its domain and the cluster.
func (s *signer) prefix() []byte {
	s.scratch = append(append(s.scratch[:0], effect.DomainRecord...), s.cfg.Cluster[:]...)
	return s.scratch
}

func (s *signer) verify(rec *wire.Record, body []byte) bool {
	message := append(s.prefix(), wire.SignedPart(body)...)
	s.scratch = message
	return s.cfg.Keys.Verify(rec.ID, &rec.PublicKey, message, &rec.Signature)
}
